import assert from 'node:assert/strict';
import test from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '../../lib/base/index.ts';
import { until } from '../../lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../lib/model/index.ts';
import { batchOf, type Row } from '../../storage/tsdb/testing/fixtures.ts';
import { copyShard } from '../../storage/tsdb/testing/shard_copy.ts';
import { TestReceiver } from '../testing/receiver.ts';
import { TestNode, writeConfig } from '../testing/world.ts';
import { TimeRanges } from './position.ts';

const hourMs = 3_600_000;
const scrape = (timeMs: number, instance = 'a'): Row[] =>
  ['x', 'y', 'z'].map((name) => [{ __name__: name, instance }, timeMs, 1]);

test('ranges cover all that was added, however many are joined', () => {
  const random = seededRandom(1);
  const ranges = new TimeRanges();
  const added = Array.from({ length: 200 }, () => random.below(100_000));
  for (const fromMs of added) ranges.add(fromMs, fromMs + (fromMs % 7));
  assert.equal(ranges.list.length, 8);
  assert.ok(added.every((fromMs) => ranges.covers(fromMs, fromMs + (fromMs % 7))));
  ranges.removeThrough(50_000);
  for (const fromMs of added) assert.equal(ranges.covers(fromMs, fromMs), fromMs > 50_000);
});

test('a restart sends what was unsent, an out-of-order sample too, and nothing from before the destination', async (context) => {
  const receiver = await TestReceiver.start(context);
  const config = writeConfig(receiver.url);
  const node = await TestNode.start(context, config);
  const nowMs = Date.now();
  await node.append(batchOf(...scrape(nowMs - hourMs, 'earlier')));
  await node.own().append(batchOf(...scrape(nowMs)));
  await node.writer.flush();
  receiver.fail(503);
  await node.append(batchOf(...scrape(nowMs + 1000)));
  await node.append(batchOf(...scrape(nowMs - 5 * hourMs, 'late')));
  node.crash();
  const again = await TestNode.start(context, config, { disk: node.disk });
  receiver.intercept = undefined;
  await again.own().writer.flush();
  assert.deepEqual(receiver.stored.get('x{instance="a"}'), [nowMs, nowMs + 1000]);
  assert.deepEqual(receiver.stored.get('z{instance="late"}'), [nowMs - 5 * hourMs]);
  assert.equal(receiver.count, 9);
  assert.equal(await again.metric('samples_total'), 6);
});

for (const takesVersion2 of [true, false]) {
  test(`repeats after a failover cost no new sample at a receiver ${takesVersion2 ? 'with' : 'without'} 2.0`, async (context) => {
    const receiver = await TestReceiver.start(context);
    receiver.takesVersion2 = takesVersion2;
    const config = writeConfig(receiver.url);
    const [owner, follower] = [
      (await TestNode.start(context, config)).own(),
      await TestNode.start(context, config),
    ];
    owner.replicateTo(follower);
    const nowMs = Date.now();
    for (let i = 0; i < 4; i++) await owner.append(batchOf(...scrape(nowMs + i)));
    await until('the samples arrive', () => receiver.count === 12);
    owner.crash();
    await follower.append(batchOf(...scrape(nowMs + 1, 'b'), ...scrape(nowMs + 4)), { isReplica: true });
    await follower.own().writer.flush();
    assert.equal(receiver.count, 18);
  });
}

for (const isScraped of [false, true]) {
  const outcome = isScraped
    ? 'a repeated scrape is not sent singly'
    : 'a pushed sample beside a repeat is saved';
  test(`at a receiver without 2.0, ${outcome}`, async (context) => {
    const receiver = await TestReceiver.start(context);
    receiver.takesVersion2 = false;
    const node = (await TestNode.start(context, writeConfig(receiver.url))).own();
    node.heartbeats.push(Labels.fromRecord({ __name__: 'z', instance: isScraped ? 'a' : 'b' }));
    const nowMs = Date.now();
    for (const name of isScraped ? 'xyz' : 'xz')
      receiver.stored.set(`${name}{instance="a"}`, [nowMs, nowMs + 1]);
    await node.append(batchOf(...scrape(nowMs)));
    await node.writer.flush();
    assert.equal(receiver.stored.get('y{instance="a"}')?.[0], nowMs);
    assert.equal(await node.metric('samples_failed_total'), isScraped ? 3 : 2);
    assert.equal(
      receiver.requests.some(({ samples }) => samples === 1),
      !isScraped,
    );
  });
}

test('repeats are sent singly for five minutes at most, and the samples after that count as failed', async (context) => {
  const receiver = await TestReceiver.start(context);
  receiver.takesVersion2 = false;
  const node = (await TestNode.start(context, writeConfig(receiver.url))).own();
  receiver.intercept = () => {
    node.skippedMs += 20_000;
    return false;
  };
  const nowMs = Date.now();
  const names = Array.from({ length: 64 }, (_, i) => `x${i}`);
  for (const name of names.slice(1, -1)) receiver.stored.set(`${name}{instance="a"}`, [nowMs, nowMs + 1]);
  await node.append(batchOf(...names.map((name): Row => [{ __name__: name, instance: 'a' }, nowMs, 1])));
  await node.writer.flush();
  assert.deepEqual(receiver.stored.get('x0{instance="a"}'), [nowMs]);
  assert.equal(await node.metric('samples_failed_total'), 63);
  assert.ok(receiver.requests.length < 30, `${receiver.requests.length} requests`);
});

test('a scrape of the former owner that arrives after a newer one is sent before it', async (context) => {
  const receiver = await TestReceiver.start(context);
  const config = writeConfig(receiver.url);
  const owner = (await TestNode.start(context, config)).own();
  const follower = await TestNode.start(context, config, { newOwnerWaitMs: hourMs });
  owner.replicateTo(follower);
  const nowMs = Date.now();
  await owner.append(batchOf(...scrape(nowMs)));
  owner.own(false);
  await follower.own().append(batchOf(...scrape(nowMs + 2000)));
  // Time for a writer that does not wait to send the newer scrape.
  await sleep(200);
  await follower.append(batchOf(...scrape(nowMs + 1000)));
  await follower.writer.flush();
  assert.deepEqual(receiver.stored.get('x{instance="a"}'), [nowMs, nowMs + 1000, nowMs + 2000]);
});

test('an outage is caught up from blocks, oldest first across shards, within bounded memory', async (context) => {
  const receiver = await TestReceiver.start(context);
  const config = writeConfig(receiver.url, {}, { capacity: 30, max_shards: 1, max_samples_per_send: 30 });
  const node = (await TestNode.start(context, config, { shards: 2 })).own();
  receiver.fail(500);
  const startMs = Date.now() - 8 * hourMs;
  const round = (i: number) =>
    [0, 1].map((shard) => node.append(batchOf(...scrape(startMs + i * 300_000, `s${shard}`)), {}, shard));
  // The first request takes the whole queue. Anything left in it would count by its arrival, eight hours after its time.
  await Promise.all([0, 1, 2, 3, 4].flatMap(round));
  for (let i = 5; i < 96; i++) await Promise.all(round(i));
  for (const store of node.stores) await store.maintain(Date.now());
  assert.ok(node.store.stats().blocks > 0);
  assert.ok((await node.metric('samples_pending')) <= 30);
  let skewMs = 0;
  receiver.intercept = () => {
    const [a = startMs, b = startMs] = ['s0', 's1'].map((id) =>
      receiver.stored.get(`x{instance="${id}"}`)?.at(-1),
    );
    skewMs = Math.max(skewMs, Math.abs(a - b));
    return false;
  };
  await until('the samples arrive', () => receiver.count === 96 * 6);
  assert.ok(skewMs < hourMs, `${skewMs}`);
  assert.equal(await node.metric('samples_failed_total'), 0);
});

test('a handoff forwards the blocks that the former owner had not sent, and only those', async (context) => {
  const receiver = await TestReceiver.start(context);
  const config = writeConfig(receiver.url);
  const former = (await TestNode.start(context, config)).own();
  const startMs = Date.now() - 6 * hourMs;
  await former.append(batchOf(...scrape(startMs)));
  await former.writer.flush();
  receiver.fail(503);
  await former.append(batchOf(...scrape(startMs + 1000)));
  await former.store.flushHead();
  const metadata = former.own(false).writer.handoffNotes(former.store);
  former.crash();
  const owner = (await TestNode.start(context, config)).own();
  receiver.intercept = undefined;
  for await (const part of copyShard(former.store)) {
    assert.ok('head' in part);
    const intake = await owner.store.receiveBlock(part.head);
    for await (const piece of part.pieces()) await intake?.put(piece);
    await intake?.end();
  }
  await owner.append({ ...new WriteBatchBuilder().finish(), metadata }, { bypassOutOfOrder: true });
  await until('the samples arrive', () => receiver.count === 6);
  assert.equal(await owner.metric('samples_total'), 3);
});

test('random outages, failovers and out-of-order samples lose nothing', async (context) => {
  for (let seed = 1; seed <= Number(process.env['TORCHRING_SEEDS'] ?? 3); seed++) {
    const random = seededRandom(seed);
    const receiver = await TestReceiver.start(context);
    // Only a receiver that accepts out-of-order samples can be expected to have them.
    receiver.takesOutOfOrder = seed % 3 === 0;
    receiver.takesVersion2 = seed % 2 === 0;
    const config = writeConfig(receiver.url, {}, { capacity: 60, max_shards: 2, max_samples_per_send: 7 });
    let [owner, follower] = [
      (await TestNode.start(context, config)).own(),
      await TestNode.start(context, config),
    ];
    owner.replicateTo(follower);
    const startMs = Date.now() - 2 * hourMs;
    for (let step = 0; step < 60; step++) {
      const isLate = receiver.takesOutOfOrder && random.below(4) === 0;
      const timeMs = startMs + step * 60_000 - (isLate ? random.below(20) * 600_000 + step + 1 : 0);
      await owner.append(batchOf(...scrape(timeMs, `t${random.below(3)}`)));
      const fault = random.below(14);
      if (fault === 0) receiver.fail(503);
      if (fault === 1 || fault === 2) receiver.intercept = undefined;
      if (fault === 3) await owner.writer.flush();
      if (fault !== 4) continue;
      owner.crash();
      [owner, follower] = [follower, await TestNode.start(context, config, { disk: owner.disk })];
      owner.own().replicateTo(follower);
    }
    receiver.intercept = undefined;
    await until('the samples arrive', () => receiver.count === 180);
  }
});
