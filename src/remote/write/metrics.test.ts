import assert from 'node:assert/strict';
import test from 'node:test';
import { until } from '../../lib/base/testing/until.ts';
import { batchOf } from '../../storage/tsdb/testing/fixtures.ts';
import { TestReceiver } from '../testing/receiver.ts';
import { TestNode, writeConfig } from '../testing/world.ts';
import { BusyAverage } from './busy_average.ts';

const keepOne = { write_relabel_configs: [{ source_labels: ['__name__'], regex: 'kept', action: 'keep' }] };
const sample = (name: string, timeMs: number) => batchOf([{ __name__: name }, timeMs, 1]);

/** The difference that the mixin's PrometheusRemoteWriteBehind compares with 120. */
const secondsBehind = async (node: TestNode): Promise<number> =>
  (await node.metric('queue_highest_timestamp_seconds')) -
  (await node.metric('queue_highest_sent_timestamp_seconds'));

test('samples that write_relabel_configs drop do not make a queue look behind', async (context) => {
  const receiver = await TestReceiver.start(context);
  const node = (await TestNode.start(context, writeConfig(receiver.url, keepOne))).own();
  const nowMs = Date.now();
  await node.append(sample('dropped', nowMs));
  assert.equal(await secondsBehind(node), 0);
  await node.append(sample('kept', nowMs - 600_000));
  await node.writer.flush();
  assert.equal(await node.metric('queue_highest_timestamp_seconds'), Math.floor(nowMs / 1000) - 600);
  assert.equal(await secondsBehind(node), 0);
});

test('a backlog that a new owner has not read does not make its queue look behind', async (context) => {
  const receiver = await TestReceiver.start(context);
  const config = writeConfig(receiver.url, keepOne);
  const first = (await TestNode.start(context, config)).own();
  await first.append(sample('dropped', Date.now()));
  first.crash();
  const node = (await TestNode.start(context, config, { disk: first.disk, newOwnerWaitMs: 60_000 })).own();
  await node.append(sample('dropped', Date.now() + 1));
  assert.equal(await secondsBehind(node), 0);
});

for (const capacity of [10_000, 1])
  test(`a queue of capacity ${capacity} is behind while its receiver fails, until its shard moves`, async (context) => {
    const receiver = await TestReceiver.start(context);
    const queue = { capacity, max_shards: 1, max_samples_per_send: 1 };
    const node = (await TestNode.start(context, writeConfig(receiver.url, keepOne, queue))).own();
    const nowMs = Date.now();
    await node.append(sample('kept', nowMs - 300_000));
    await node.writer.flush();
    receiver.fail(503);
    for (const ageMs of [290_000, 280_000, 0]) await node.append(sample('kept', nowMs - ageMs));
    assert.ok((await secondsBehind(node)) >= 300);
    node.own(false);
    assert.equal(await secondsBehind(node), 0);
  });

test('the desired shards exceed max_shards only when requests are slow and samples wait', async (context) => {
  const receiver = await TestReceiver.start(context);
  const queue = { max_shards: 1, max_samples_per_send: 1 };
  const node = (await TestNode.start(context, writeConfig(receiver.url, {}, queue))).own();
  await node.append(sample('a', Date.now()));
  await node.writer.flush();
  const idle = await node.metric('shards_desired');
  assert.ok(idle > 0 && idle < 1, `${idle}`);
  // Each request takes a minute, and the third one hangs.
  receiver.intercept = () => {
    node.skippedMs += 60_000;
    node.wallSkippedMs += 60_000;
    return receiver.requests.length > 3;
  };
  for (const name of ['b', 'c', 'd']) await node.append(sample(name, Date.now()));
  await until('the last request hangs', () => receiver.requests.length > 3);
  assert.ok((await node.metric('shards_desired')) > (await node.metric('shards_max')));
});

test('the busy average is the mean number of requests in flight, and fades without requests', () => {
  const average = new BusyAverage();
  for (let second = 1; second <= 600; second++) for (let i = 0; i < 6; i++) average.add(500, second * 1000);
  assert.ok(Math.abs(average.at(600_000) - 3) < 0.1);
  assert.ok(average.at(900_000) < 0.1);
});
