import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { emptyTable } from '../../cluster/index.ts';
import { RemoteWriteDecoder } from '../../formats/remote/index.ts';
import { encodeRemoteWrite } from '../../formats/remote/testing/encode_write.ts';
import { Labels, placementShard, type WriteBatch, WriteBatchBuilder } from '../../lib/model/index.ts';
import { BatchSplitter } from './batch_split.ts';

const labelsOf = (id: number): Labels =>
  Labels.fromRecord({
    __name__: 'm',
    id: `${id}`,
    instance: ['', 'a', 'b'.repeat(200)][id % 3] as string,
    job: `j${id % 2}`,
  });

/** Sends series whose value and store reference are their ID, and counts those that came with their reference. */
function senderWith(cacheBytes: number): (ids: readonly number[]) => { batch: WriteBatch; hits: number } {
  const decoder = new RemoteWriteDecoder({ sizeMax: 1 << 20, hashSeed: 1, cacheBytes: () => cacheBytes });
  return (ids) => {
    const builder = new WriteBatchBuilder();
    for (const id of ids) builder.add(labelsOf(id), 1000, id);
    const { batch } = decoder.decode(encodeRemoteWrite(builder.finish()));
    const storeRefs = batch.storeRefs as Int32Array;
    const known = ids.filter((_, at) => (storeRefs[at] as number) >= 0);
    assert.deepEqual(
      [...storeRefs].filter((ref) => ref >= 0),
      known,
    );
    storeRefs.set(ids);
    decoder.settled(batch, true);
    return { batch, hits: known.length };
  };
}

test('a full series cache keeps its hits, and is replaced when other series keep coming', () => {
  const send = senderWith(20_000);
  const hitsOf = (from: number): number =>
    Array.from({ length: 300 }, (_, i) => send([from + i]).hits).reduce((sum, hits) => sum + hits);
  assert.equal(hitsOf(0), 0);
  const hits = hitsOf(0);
  assert.ok(hits > 50 && hits < 150, `${hits} hits`);
  assert.equal(hitsOf(0), hits);
  assert.ok(Array.from({ length: 15 }).some(() => hitsOf(1000) > 50));
});

test('cached and uncached series keep their labels and reach their shards, also after later requests', () => {
  const jobs = [{ job: 'j1', labels: ['id'], mixedUntilMs: 0 }];
  const table = { ...emptyTable(16), placement: { since: 1, jobs } };
  const requests = fc.array(fc.uniqueArray(fc.nat(60), { minLength: 1 }), { minLength: 8 });
  fc.assert(
    fc.property(requests, fc.integer({ min: 5000, max: 15_000 }), (all, cacheBytes) => {
      const parts = all
        .map(senderWith(cacheBytes))
        .flatMap(({ batch }) => new BatchSplitter().split(batch, table));
      assert.equal(parts.flatMap(({ batch }) => [...batch.refs]).length, all.flat().length);
      for (const { shard, batch } of parts) {
        for (const [at, id] of batch.values.entries()) {
          assert.deepEqual(batch.series.at(batch.refs[at] as number)?.flat, labelsOf(id).flat);
          assert.equal(shard, placementShard(labelsOf(id), 16, id % 2 === 1 ? ['id'] : []));
        }
      }
    }),
    { seed: 1, numRuns: 50 },
  );
});
