import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { Labels, WriteBatchBuilder } from '../../lib/model/index.ts';
import type { ClusterView } from '../shards/index.ts';
import { openStoreDirectory, type ShardReader } from '../tsdb/index.ts';
import { storeOptions } from '../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../tsdb/testing/memory_engine.ts';
import { type SelectFromCluster, StoredSamples } from './stored_samples.ts';

const nowMs = 1_700_000_000_000;
const nothing = { series: [], isIncomplete: false };

function duringHandoff(select: SelectFromCluster) {
  const clock = new VirtualClock();
  const view = { table: {}, awaitsHandoff: () => true } as unknown as ClusterView;
  const stored = new StoredSamples(view, select, clock);
  const read = (record: Record<string, string>, fromMs = nowMs) =>
    stored.read({ shard: 0 } as ShardReader, { labels: Labels.fromRecord(record), fromMs, toMs: nowMs });
  return { clock, read };
}

test('the series of a job share a select, whatever their label names', async (context) => {
  const directory = await openStoreDirectory(
    'memory',
    storeOptions({ openEngine: new MemoryDisk().openEngine }),
  );
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const records = ['a', 'b', 'c'].map((name) => ({ __name__: 'm', job: 'j', [name]: 'x' }));
  const builder = new WriteBatchBuilder();
  for (const [at, record] of records.entries()) builder.add(Labels.fromRecord(record), nowMs, at);
  await store.append(builder.finish(), { epoch: 1, nowMs });
  let selects = 0;
  const { read } = duringHandoff(async (matchers, fromMs, toMs) => {
    selects++;
    return { series: await store.select(matchers, fromMs, toMs), isIncomplete: false };
  });
  const values = () => Promise.all(records.map(async (one) => (await read(one)).samples?.values[0]));
  assert.deepEqual(await values(), [0, 1, 2]);
  await store.flushHead();
  assert.deepEqual(await values(), [0, 1, 2]);
  assert.equal(selects, 2);
});

test('four selects run at once, and the deadline of a read includes its wait', async () => {
  const slow = Promise.withResolvers<typeof nothing>();
  let selects = 0;
  const { clock, read } = duringHandoff(() => {
    selects++;
    return slow.promise;
  });
  const reads = Array.from({ length: 20 }, (_, job) => assert.rejects(read({ job: `${job}` }), /timed out/));
  await turn();
  clock.advance(4_000);
  slow.resolve(nothing);
  await Promise.all(reads);
  await turn();
  assert.equal(selects, 4);
  assert.equal((await read({ job: '19' })).isIncomplete, false);
});

test('a read of a long range fails alone', async () => {
  const { read } = duringHandoff(async (_, fromMs) => {
    if (fromMs < nowMs) throw new Error('too much memory');
    return nothing;
  });
  const reads = await Promise.allSettled([read({ job: 'j', a: '1' }, 0), read({ job: 'j', a: '2' })]);
  assert.deepEqual(
    reads.map(({ status }) => status),
    ['rejected', 'fulfilled'],
  );
});
