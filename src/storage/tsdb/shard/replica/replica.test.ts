import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ByteWriter } from '../../../../lib/base/index.ts';
import {
  Labels,
  Matcher,
  MatchType,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../../../lib/model/index.ts';
import { StoreError, storeErrorCodes } from '../../errors.ts';
import { FaultyDisk } from '../../testing/faulty_disk.ts';
import { batchOf, printColumns, type Row, storeOptions } from '../../testing/fixtures.ts';
import { followRecords } from '../../testing/following.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { printSamples, readAll } from '../../testing/read_back.ts';
import { beginMs, floats, histograms, hourMs, labelSets, tickMs } from '../../testing/shard_commands.ts';
import { encodeDeletion, encodeSamples, type SampleParts } from '../../wal/record.ts';
import type { ShardStore } from '../shard_store.ts';
import { openStoreDirectory, type StoreDirectory } from '../store/store_directory.ts';
import { ReplicaBatches } from './replica_batches.ts';

interface Sample {
  readonly series: number;
  /** In ticks before now. */
  readonly back: number;
  /** An index into `floats`, or behind them into `histograms`. */
  readonly value: number;
}

type Step =
  | {
      readonly kind: 'append';
      readonly ticks: number;
      readonly epoch: number;
      readonly merge: boolean;
      readonly samples: readonly Sample[];
    }
  /** So many rounds at once, each a sample of all series at one time. */
  | { readonly kind: 'scrapes'; readonly count: number; readonly epoch: number }
  | { readonly kind: 'sealOwner' | 'sealReplica' | 'restartReplica' };

const epochs = fc.integer({ min: 1, max: 3 });
const steps: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant('append' as const),
      ticks: fc.nat(8),
      epoch: epochs,
      merge: fc.boolean(),
      samples: fc.array(
        fc.record({
          series: fc.nat(labelSets.length - 1),
          back: fc.oneof(fc.constant(0), fc.nat(24)),
          value: fc.nat(floats.length + histograms.length - 1),
        }),
        { minLength: 1, maxLength: 8 },
      ),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('scrapes' as const),
      count: fc.integer({ min: 1, max: 9 }),
      epoch: epochs,
    }),
  },
  { weight: 1, arbitrary: fc.constant({ kind: 'sealOwner' as const }) },
  { weight: 2, arbitrary: fc.constant({ kind: 'sealReplica' as const }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'restartReplica' as const }) },
);

/** Takes an owner's records from now on, as a node would that has just begun to follow it. */
async function follow(owner: ShardStore, replica: ShardStore, nowMs: () => number): Promise<void> {
  const batches = new ReplicaBatches();
  const take = async (record: Uint8Array): Promise<void> => {
    const { batch, epoch, encoded } = batches.batchOf(record);
    const outcome = await replica.append(batch, { epoch, nowMs: nowMs(), isReplica: true, encoded });
    assert.equal(outcome.firstError, undefined);
  };
  await followRecords(owner, take);
}

/** An owner and a replica that follows it. */
class Pair {
  readonly #disk = new MemoryDisk();
  readonly #owners: StoreDirectory;
  readonly owner: ShardStore;
  #replicas: StoreDirectory | undefined;
  #replica: ShardStore | undefined;
  nowMs = beginMs;

  constructor(owners: StoreDirectory, owner: ShardStore) {
    this.#owners = owners;
    this.owner = owner;
  }

  get replica(): ShardStore {
    assert.ok(this.#replica !== undefined);
    return this.#replica;
  }

  async startReplica(): Promise<void> {
    await this.#replicas?.close();
    this.#replicas = await openStoreDirectory('replica', storeOptions({ openEngine: this.#disk.openEngine }));
    this.#replica = await this.#replicas.openShard(2);
    await follow(this.owner, this.replica, () => this.nowMs);
  }

  append(batch: WriteBatch, epoch: number, merge = false): Promise<unknown> {
    return this.owner.append(batch, { epoch, nowMs: this.nowMs, bypassOutOfOrder: merge });
  }

  async close(): Promise<void> {
    await this.#owners.close();
    await this.#replicas?.close();
  }
}

async function withPair(run: (pair: Pair) => Promise<void>): Promise<void> {
  const { openEngine } = new MemoryDisk();
  const owners = await openStoreDirectory(
    'owner',
    storeOptions({ openEngine, outOfOrderWindowMs: 3 * hourMs }),
  );
  const pair = new Pair(owners, await owners.openShard(1));
  await pair.startReplica();
  try {
    await run(pair);
  } finally {
    await pair.close();
  }
}

function batchFrom(samples: readonly Sample[], nowMs: number): WriteBatch {
  const builder = new WriteBatchBuilder();
  for (const { series, back, value } of samples) {
    const labels = labelSets[series] as Labels;
    const t = nowMs - back * tickMs;
    // Duplicates get the same start time, so that results do not depend on which of them is kept.
    const startMs = series === 0 ? Math.floor(t / hourMs) * hourMs : 0;
    const histogram = histograms[value - floats.length];
    if (histogram !== undefined) builder.addHistogram(labels, t, histogram, startMs);
    else
      builder.addFrom(
        labels,
        t,
        new Float64Array(BigUint64Array.of(floats[value] as bigint).buffer),
        0,
        startMs,
      );
  }
  return builder.finish();
}

async function perform(pair: Pair, step: Step): Promise<void> {
  switch (step.kind) {
    case 'append':
      pair.nowMs += step.ticks * tickMs;
      await pair.append(batchFrom(step.samples, pair.nowMs), step.epoch, step.merge);
      return;
    case 'scrapes': {
      const appends: Promise<unknown>[] = [];
      for (let k = 0; k < step.count; k++) {
        pair.nowMs += tickMs;
        const samples = labelSets.map((_, series) => ({ series, back: 0, value: k % floats.length }));
        appends.push(pair.append(batchFrom(samples.slice(1), pair.nowMs), step.epoch));
      }
      await Promise.all(appends);
      return;
    }
    case 'sealOwner':
      return pair.owner.flushHead();
    case 'sealReplica':
      return pair.replica.flushHead();
    case 'restartReplica':
      return pair.startReplica();
  }
}

test('a replica returns the same results as its owner, whenever either flushes or the replica restarts', async () =>
  await fc.assert(
    fc.property(fc.array(steps, { maxLength: 30 }), (all) =>
      withPair(async (pair) => {
        for (const step of all) await perform(pair, step);
        const expected = printSamples(await readAll(pair.owner));
        assert.deepEqual(printSamples(await readAll(pair.replica)), expected);
        await pair.startReplica();
        assert.deepEqual(printSamples(await readAll(pair.replica)), expected, 'after a restart');
      }),
    ),
    { numRuns: 200 },
  ));

test('exemplars and metadata reach a replica, also one that begins to follow late', () =>
  withPair(async (pair) => {
    const series = Labels.fromRecord({ __name__: 'a_total' });
    const described = new WriteBatchBuilder();
    described.add(series, beginMs, 1);
    described.addMetadata({ metric: 'a_total', type: 'counter', unit: '', help: 'A.' });
    pair.owner.setReplicator(undefined);
    await pair.append(described.finish(), 1);
    await pair.startReplica();
    // The sample is a duplicate, so the record has only the exemplar, for a series that the replica lacks.
    const exemplified = new WriteBatchBuilder();
    exemplified.add(series, beginMs, 1);
    const exemplar = { labels: Labels.fromRecord({ trace_id: 'x' }), value: 0.5, timestampMs: beginMs };
    exemplified.addExemplar(series, exemplar);
    await pair.append(exemplified.finish(), 1);
    assert.deepEqual(pair.replica.metadata(), pair.owner.metadata());
    assert.equal(pair.replica.metadata().size, 1);
    const found = pair.replica.exemplars([[]], 0, beginMs);
    assert.deepEqual(found, pair.owner.exemplars([[]], 0, beginMs));
    assert.equal(found.length, 1);
  }));

test('a note with the empty text removes the note from the owner and the replica', () =>
  withPair(async (pair) => {
    await pair.startReplica();
    for (const help of ['text', '']) {
      const batch = new WriteBatchBuilder();
      for (const metric of ['\0note', 'metric']) batch.addMetadata({ metric, type: '', unit: '', help });
      await pair.append(batch.finish(), 1);
    }
    for (const store of [pair.owner, pair.replica])
      assert.deepEqual([...store.metadata().keys()], ['metric']);
  }));

test('an exemplar from the future is refused, and does not block later ones', () =>
  withPair(async (pair) => {
    const series = Labels.fromRecord({ __name__: 'a_total' });
    for (const timestampMs of [pair.nowMs + 24 * hourMs, pair.nowMs]) {
      const batch = new WriteBatchBuilder();
      batch.add(series, pair.nowMs, 1);
      batch.addExemplar(series, { labels: Labels.fromRecord({ trace_id: 'x' }), value: 1, timestampMs });
      await pair.append(batch.finish(), 1);
    }
    const [found] = pair.owner.exemplars([[]], 0, pair.nowMs + 48 * hourMs);
    assert.deepEqual(
      found?.exemplars.map(({ timestampMs }) => timestampMs),
      [pair.nowMs],
    );
  }));

test('a series that a replica first saw in a refused exemplar keeps its samples after a restart', () =>
  withPair(async (pair) => {
    const series = Labels.fromRecord({ __name__: 'a_total' });
    const refused = new WriteBatchBuilder();
    const labels = Labels.fromRecord({ trace_id: 'x'.repeat(1000) });
    refused.addExemplar(series, { labels, value: 1, timestampMs: beginMs });
    await pair.replica.append(refused.finish(), { epoch: 1, nowMs: beginMs, isReplica: true });
    await pair.append(batchOf([series.toRecord(), beginMs, 1]), 1);
    await pair.startReplica();
    assert.equal((await readAll(pair.replica)).length, 1);
  }));

test('an owner that its followers no longer accept cannot refuse a sample for good', () =>
  withPair(async ({ owner }) => {
    const append = (timeMs: number, value: number) =>
      owner.append(batchOf([{ __name__: 'a' }, timeMs, value]), { epoch: 1, nowMs: beginMs });
    await append(beginMs, 1);
    assert.equal((await append(beginMs, 2)).conflicts, 1);
    owner.setReplicator(() => Promise.reject(new Error('not the owner')));
    await assert.rejects(append(beginMs, 2), /not the owner/);
    await assert.rejects(append(beginMs - 1, 2), /not the owner/);
  }));

test('a batch that repeats samples waits until they are at the replicas', () =>
  withPair(async ({ owner }) => {
    const arrived: PromiseWithResolvers<void>[] = [];
    owner.setReplicator(() => {
      const one = Promise.withResolvers<void>();
      arrived.push(one);
      return one.promise;
    });
    const done: string[] = [];
    const append = (name: string): Promise<unknown> =>
      owner
        .append(batchOf([{ __name__: 'a' }, beginMs, 1]), { epoch: 1, nowMs: beginMs })
        .then(() => done.push(name));
    const both = [append('first'), append('again')];
    owner.setReplicator(undefined);
    // Without a replicator, this append resolves once all earlier records are in the WAL.
    await owner.append(batchOf([{ __name__: 'b' }, beginMs, 1]), { epoch: 1, nowMs: beginMs });
    assert.deepEqual(done, []);
    for (const { resolve } of arrived) resolve();
    await Promise.all(both);
    assert.deepEqual(done, ['first', 'again']);
  }));

test('a replica receives samples that it was never sent once a sender repeats them', () =>
  withPair(async (pair) => {
    const [first, second] = [beginMs, beginMs + 1000];
    const batch = batchOf(
      [{ __name__: 'a' }, first, 1],
      [{ __name__: 'a' }, second, Number.NaN],
      [{ __name__: 'b' }, second, -0],
    );
    pair.owner.setReplicator(undefined);
    await pair.append(batch, 3);
    await pair.startReplica();
    await pair.append(batchOf([{ __name__: 'a' }, first + 9000, 2]), 3);
    assert.equal((await readAll(pair.replica)).length, 1, 'it began to follow after the batch');
    await pair.append(batch, 3);
    assert.deepEqual(printSamples(await readAll(pair.replica)), printSamples(await readAll(pair.owner)));
    // The same for a batch that has both a repeated sample and a new one.
    pair.owner.setReplicator(undefined);
    await pair.append(batchOf([{ __name__: 'c' }, first, 1]), 3);
    await pair.startReplica();
    await pair.append(batchOf([{ __name__: 'c' }, first, 1], [{ __name__: 'd' }, first, 1]), 3);
    assert.deepEqual(printSamples(await readAll(pair.replica)), printSamples(await readAll(pair.owner)));
  }));

test('an empty record reaches a replica after all earlier ones', async () => {
  const disk = new FaultyDisk(new MemoryDisk().openEngine);
  const directory = await openStoreDirectory('replica', storeOptions({ openEngine: disk.openEngine }));
  const replica = await directory.openShard(2);
  const { promise, resolve } = Promise.withResolvers<void>();
  disk.gate = promise;
  let isThere = false;
  const options = { epoch: 1, nowMs: beginMs, isReplica: true };
  const samples = replica.append(batchOf([{ __name__: 'a' }, beginMs, 1]), options);
  const empty = replica.append(batchOf(), options).then(() => {
    isThere = true;
  });
  await new Promise((done) => setImmediate(done));
  assert.equal(isThere, false);
  resolve();
  await Promise.all([samples, empty]);
  await directory.close();
});

test('samples deleted between two pieces of a handoff are not treated as duplicates', async () => {
  await withPair(async (pair) => {
    const ticksAgo = (...backs: number[]): WriteBatch =>
      batchFrom(
        backs.map((back) => ({ series: 1, back, value: 0 })),
        pair.nowMs,
      );
    await pair.append(ticksAgo(7, 6, 5, 4, 3, 2, 1, 0), 1);
    await pair.append(ticksAgo(7, 6, 5, 4, 3), 1, true);
    const all = [Matcher.create(MatchType.Regexp, '__name__', '.+')];
    await pair.owner.delete(all, pair.nowMs - 2 * tickMs, pair.nowMs - tickMs);
    await pair.append(ticksAgo(2, 1), 1, true);
    const [series] = await pair.owner.select([], 0, pair.nowMs);
    assert.equal(series?.timestamps.length, 8);
  });
});

test('a record that can not be read, or names what was not defined, is refused and changes nothing', () => {
  const batches = new ReplicaBatches();
  const isRefused = (record: Uint8Array): void =>
    assert.throws(
      () => batches.batchOf(record),
      (error) => error instanceof StoreError && error.code === storeErrorCodes.badBatch,
    );
  const a = { id: 1, labels: Labels.fromRecord({ __name__: 'a' }) };
  const b = { id: 1, labels: Labels.fromRecord({ __name__: 'b' }) };
  const sound = recordOf({ newSeries: [a], ids: [1] });
  for (let length = 0; length < sound.length; length++) isRefused(sound.subarray(0, length));
  isRefused(recordOf({ newSeries: [a], ids: [1, 2] }));
  isRefused(recordOf({ ids: [1] }));
  const deletion = new ByteWriter();
  encodeDeletion(deletion, { matchers: [], fromMs: 0, toMs: 1 });
  isRefused(deletion.finish());
  const { batch } = batches.batchOf(recordOf({ newSeries: [b], ids: [1] }));
  assert.equal(batch.series.at(batch.refs[0] as number)?.toString(), b.labels.toString());
  isRefused(sound);
});

function recordOf({
  newSeries = [],
  ids,
}: {
  newSeries?: SampleParts['newSeries'];
  ids: number[];
}): Uint8Array {
  const writer = new ByteWriter();
  const times = new Float64Array(ids.length).fill(beginMs);
  const values = new Float64Array(ids.length).fill(0.1);
  encodeSamples(writer, {
    epoch: 1,
    newSeries,
    count: ids.length,
    ids: Uint32Array.from(ids),
    times,
    values,
  });
  return writer.finish();
}

test('a follower logs the columns that it gets under its own series IDs, also when only some samples are in order', async () => {
  const owners = await openStoreDirectory('owner', storeOptions({ openEngine: new MemoryDisk().openEngine }));
  const options = storeOptions({ openEngine: new MemoryDisk().openEngine });
  const followers = await openStoreDirectory('follower', options);
  const [owner, follower] = [await owners.openShard(0), await followers.openShard(0)];
  const at = { epoch: 1, nowMs: beginMs, bypassOutOfOrder: true };
  const scrape = (timeOf: (i: number) => number): Row[] =>
    Array.from({ length: 100 }, (_, i) => [{ __name__: `m${i}` }, beginMs + timeOf(i), i + timeOf(i)]);
  await follower.append(batchOf(...scrape(() => 0).reverse()), at);
  const batches = new ReplicaBatches();
  owner.setReplicator(async (record) => {
    const read = batches.batchOf(record);
    await follower.append(read.batch, { ...at, isReplica: true, encoded: read.encoded });
    read.release();
  });
  for (const timeOf of [() => 0, (i: number) => 10 + (i >> 4), (i: number) => (i === 50 ? 5 : 30), () => 2])
    await owner.append(batchOf(...scrape(timeOf)), at);
  const all = async (store: ShardStore) => printColumns(await store.select([], 0, Infinity));
  assert.deepEqual(await all(follower), await all(owner));
  await followers.close();
  const replayed = await (await openStoreDirectory('follower', options)).openShard(0);
  assert.equal(replayed.stats().samples, 400);
  assert.deepEqual(await all(replayed), await all(owner));
});
