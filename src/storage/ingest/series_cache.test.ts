import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { emptyTable } from '../../cluster/index.ts';
import { RemoteWriteDecoder } from '../../formats/remote/index.ts';
import { encodeRemoteWrite, encodeWriteRequest } from '../../formats/remote/testing/encode_write.ts';
import { InputLimitError, limitInputs } from '../../lib/base/index.ts';
import { Labels, placementShard, type WriteBatch, WriteBatchBuilder } from '../../lib/model/index.ts';
import { BatchSplitter, Placer } from './batch_split.ts';
import { emptyOutcome } from './ingest_outcome.ts';
import { Decoders, type Decoding } from './pushed/decoders.ts';

const labelsOf = (id: number): Labels =>
  Labels.fromRecord({
    __name__: 'm',
    id: `${id}`,
    instance: ['', 'a', 'b'.repeat(200)][id % 3] as string,
    job: `j${id % 2}`,
  });

function batchOf(ids: readonly number[]): WriteBatch {
  const builder = new WriteBatchBuilder();
  for (const id of ids) builder.add(labelsOf(id), 1000, id);
  return builder.finish();
}

/** Sends series whose value and store reference are their ID, and counts those that came with their reference. */
function senderWith(cacheBytes: number): (ids: readonly number[]) => { batch: WriteBatch; hits: number } {
  const decoder = new RemoteWriteDecoder({ sizeMax: 1 << 20, hashSeed: 1, cacheBytes: () => cacheBytes });
  return (ids) => {
    const { batch } = decoder.decode(encodeRemoteWrite(batchOf(ids)));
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

test('cached and uncached series keep their labels and reach their shards, also after later requests', async () => {
  const jobs = [{ job: 'j1', labels: ['id'], mixedUntilMs: 0 }];
  const table = { ...emptyTable(16), placement: { since: 1, jobs } };
  const requests = fc.array(fc.uniqueArray(fc.nat(60), { minLength: 1 }), { minLength: 8 });
  await fc.assert(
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

test('a series only gets the reference that its present shard has given it, whenever the placement changes', async () => {
  const tableOf = (version: number) => {
    const jobs = [{ job: 'j1', labels: version % 2 === 0 ? [] : ['id'], mixedUntilMs: 0 }];
    return { ...emptyTable(4 << (version >> 2)), placement: { since: version, jobs } };
  };
  const step = fc.oneof(
    { weight: 3, arbitrary: fc.constantFrom([1, 5, 7], [1, 2, 11, 13], [5, 3, 11]) },
    fc.constantFrom('change' as const, 'store' as const, 'settle' as const),
  );
  let hits = 0;
  const property = fc.property(fc.array(step, { minLength: 60 }), (steps) => {
    const view = { table: tableOf(0) };
    const decoders = new Decoders(() => 1e9, view);
    const splitter = new BatchSplitter();
    const sender = { key: '', rules: { protocol: 1, zeroSamples: false } } as const;
    const [decoded, stored]: [Decoding[], Decoding[]] = [[], []];
    const store = (decoding: Decoding): void => {
      const { table } = view;
      for (const { shard, batch } of splitter.split(decoding.decoded.batch, table)) {
        for (const [at, id] of batch.values.entries()) {
          const [place, storeRefs] = [batch.refs[at] as number, batch.storeRefs as Int32Array];
          assert.equal(shard, new Placer(table).shardOf(labelsOf(id)));
          assert.ok([-1, 100 * shard + id].includes(storeRefs[place] as number));
          if (storeRefs[place] !== -1) hits++;
          storeRefs[place] = 100 * shard + id;
        }
      }
      splitter.noteStoreRefs(decoding.decoded.batch);
      stored.push(decoding);
    };
    for (const one of steps) {
      if (one === 'change') view.table = tableOf(Math.min(15, view.table.placement.since + 1));
      else if (one === 'store') decoded.splice(0).forEach(store);
      else if (one === 'settle') for (const { settle } of stored.splice(0)) settle(emptyOutcome());
      else decoded.push(decoders.decode(sender, encodeWriteRequest(batchOf(one))));
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
  assert.ok(hits > 0);
});

test('a spread series is not placed or looked up again', () => {
  const table = {
    ...emptyTable(16),
    placement: { since: 1, jobs: [{ job: 'j1', labels: ['id'], mixedUntilMs: 0 }] },
  };
  const decoders = new Decoders(() => 1e9, { table });
  const splitter = new BatchSplitter();
  const refsOf = (ids: readonly number[]): number[] => {
    const sender = { key: '', rules: { protocol: 1, zeroSamples: false } } as const;
    const { decoded, settle } = decoders.decode(sender, encodeWriteRequest(batchOf(ids)));
    decoded.batch.series.at = () => assert.fail('labels were built');
    const parts = splitter.split(decoded.batch, table).map(({ batch }) => batch);
    const known = parts.flatMap(({ storeRefs = [] }) => [...storeRefs]);
    for (const { storeRefs, values } of parts) storeRefs?.set(values);
    splitter.noteStoreRefs(decoded.batch);
    settle(emptyOutcome());
    return known.sort();
  };
  refsOf([1, 5, 7]);
  assert.deepEqual(refsOf([7, 11, 1, 5]), [-1, 1, 5, 7]);
});

test('a refused request leaves nothing behind, and costs a larger cache nothing', (context) => {
  context.after(() => limitInputs(Number.POSITIVE_INFINITY));
  const decoders = new Decoders(() => 2 ** 30, { table: emptyTable(16) });
  const sender = { key: 'a', rules: { protocol: 1, zeroSamples: false } } as const;
  const send = (from: number, count: number): unknown =>
    decoders.decode(sender, encodeWriteRequest(batchOf(Array.from({ length: count }, (_, i) => from + i))));
  send(0, 100);
  limitInputs(2 ** 22);
  assert.throws(() => send(0, 20_000), InputLimitError);
  assert.equal(decoders.heldBytes, 0);
  limitInputs(2 ** 30);
  send(0, 50_000);
  const { heldBytes } = decoders;
  limitInputs(2 ** 22);
  assert.throws(() => send(50_000, 20_000), InputLimitError);
  assert.ok(decoders.heldBytes >= heldBytes);
});
