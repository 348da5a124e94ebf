import assert from 'node:assert/strict';
import test from 'node:test';
import { ByteReader, ByteWriter, Registry, seededRandom, silentLogger } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import {
  FloatHistogram,
  type HistoryRules,
  Labels,
  Matcher,
  MatchType,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../../lib/model/index.ts';
import { ClusterView } from '../../shards/index.ts';
import { dropHistogramSums } from '../../tsdb/block/testing/digests_0_4.ts';
import { offsetsOf } from '../../tsdb/block/testing/fixtures.ts';
import {
  type BlockCopy,
  type Digests,
  openStoreDirectory,
  ReplicaBatches,
  readDigests,
  type ShardStore,
  type StoreDirectory,
  writeDigests,
} from '../../tsdb/index.ts';
import { batchOf, printColumns, type Row, storeOptions } from '../../tsdb/testing/fixtures.ts';
import { followRecords } from '../../tsdb/testing/following.ts';
import { dayMs, importSeries, matching, sampledSeries } from '../../tsdb/testing/history_store.ts';
import { MemoryDisk } from '../../tsdb/testing/memory_engine.ts';
import { AntiEntropy } from './anti_entropy.ts';
import { differingKeys } from './differences.ts';
import { compareKind } from './protocol.ts';

const [minuteMs, hourMs] = [60_000, 3_600_000];
const beginMs = 19_000 * 24 * hourMs;
const nowMs = beginMs + 28 * hourMs;

const pageOffsets = (file: Uint8Array): number[] => offsetsOf(file)[0].filter((_, i) => i % 2 === 0);

class Node {
  readonly disk = new MemoryDisk();
  readonly registry = new Registry();
  readonly view: ClusterView;
  readonly deletions03 = { deletedAtMs: Number.NEGATIVE_INFINITY };
  retainedFromMs = Number.NEGATIVE_INFINITY;
  pagesRead = 0;
  directory!: StoreDirectory;
  store!: ShardStore;
  antiEntropy!: AntiEntropy;

  constructor(id: string, clock: VirtualClock) {
    this.view = new ClusterView(id, 1, clock);
    const { files } = this.disk;
    const read = files.read.bind(files);
    files.read = (name, offset, length) => {
      const starts = files.blockNames.includes(name) ? pageOffsets(files.contents(name)) : [];
      this.pagesRead += starts.filter((start) => start >= offset && start < offset + length).length;
      return read(name, offset, length);
    };
  }

  append(batch: WriteBatch, epoch = 1): Promise<unknown> {
    return this.store.append(batch, { epoch, nowMs, bypassOutOfOrder: true });
  }

  async counted(name: string): Promise<number | undefined> {
    return (await this.registry.getSingleMetric(`torchring_replication_${name}_total`)?.get())?.values[0]
      ?.value;
  }
}

/** Node a owns shard 0, and b is its in-sync replica. */
class Pair {
  readonly clock = new VirtualClock(nowMs);
  readonly a = new Node('a', this.clock);
  readonly b = new Node('b', this.clock);
  requests = 0;
  responseBytes = 0;
  blocksShared = 0;
  #tableVersion = 0;

  /** Both have `series` series with a sample every `stepMs`: a day's block, a two-hour block and a head. */
  static async open({
    series = 5,
    stepMs = 10 * minuteMs,
    skips = (_node: string, _timeMs: number, _i: number): boolean => false,
  } = {}): Promise<Pair> {
    const pair = new Pair();
    const labels = Array.from({ length: series }, (_, i) =>
      Labels.fromRecord({ __name__: `m${i % 3}`, i: `${i}` }),
    );
    for (const node of [pair.a, pair.b]) {
      const { openEngine } = node.disk;
      const directory = await openStoreDirectory(
        'store',
        storeOptions({ openEngine, retentionMs: 0, clock: pair.clock }),
      );
      node.directory = directory;
      node.store = await directory.openShard(0);
      for (let fromMs = beginMs; fromMs < nowMs; fromMs += 2 * hourMs) {
        const builder = new WriteBatchBuilder();
        for (const [i, one] of labels.entries())
          for (let timeMs = fromMs; timeMs < fromMs + 2 * hourMs; timeMs += stepMs)
            if (!skips(node.view.self, timeMs, i)) builder.add(one, timeMs, Math.sin(timeMs + i));
        await node.append(builder.finish());
        if (fromMs < nowMs - 2 * hourMs) await node.store.flushHead();
      }
      await node.store.maintain(nowMs);
      pair.#start(node);
    }
    pair.table();
    pair.a.pagesRead = pair.b.pagesRead = 0;
    return pair;
  }

  table(inSync = ['a', 'b'], epoch = 1): void {
    const table = {
      version: ++this.#tableVersion,
      shards: [{ owner: 'a', epoch, replicas: ['a', 'b'], inSync, holders: [] }],
    };
    for (const { view } of [this.a, this.b]) view.update({ self: view.self, table, live: ['a', 'b'] });
  }

  #start(node: Node): void {
    const other = node === this.a ? this.b : this.a;
    const { view, registry, deletions03 } = node;
    node.antiEntropy = new AntiEntropy({
      view,
      registry,
      clock: this.clock,
      random: seededRandom(1),
      log: silentLogger,
      hosted: {
        hosted: [0],
        isMine: () => true,
        splits: [],
        stageOf: () => node.directory.stage,
        store: () => node.store,
        retainedFromMs: async () => node.retainedFromMs,
        deletions03,
      },
      router: {
        write: (_, batch, options) => this.#write(batch, options?.kind === 'merge' ? options.epoch : 0),
      },
      peers: { execute: async ({ kind, payload }) => [await this.#respond(other, kind, payload)] },
      shareBlock: (_, copy) => this.#receive(other, copy),
    });
  }

  async #respond({ antiEntropy }: Node, kind: string, payload: Uint8Array): Promise<Uint8Array> {
    this.requests++;
    assert.equal(kind, compareKind);
    const response = await antiEntropy.answer(payload);
    this.responseBytes += response.length;
    return response;
  }

  /** Appends at the owner, which replicates its WAL records. */
  async #write(batch: WriteBatch, epoch: number): ReturnType<ShardStore['append']> {
    const records: Uint8Array[] = [];
    void followRecords(this.a.store, (record) => void records.push(record));
    const outcome = await this.a.store.append(batch, { epoch, nowMs, bypassOutOfOrder: true });
    this.a.store.setReplicator(undefined);
    const stream = new ReplicaBatches();
    for (const one of records.map((record) => stream.batchOf(record)))
      await this.b.store.append(one.batch, { epoch: one.epoch, nowMs, isReplica: true });
    return outcome;
  }

  async #receive({ store }: Node, { head, pieces }: BlockCopy): Promise<void> {
    this.blocksShared++;
    const intake = await store.receiveBlock(head);
    for await (const piece of pieces()) await intake?.put(piece);
    await intake?.end();
  }

  /** Reconciles all time as the scrub does, and returns the result of each attempt. */
  async reconcile(): Promise<string[]> {
    const reconciliation = this.a.antiEntropy.reconciliation(0, { fromMs: 0, toMs: nowMs });
    const results = [await reconciliation.attempt()];
    while (results.at(-1) === 'different' && results.length < 8) results.push(await reconciliation.attempt());
    return results;
  }

  async tick(seconds: number, node = this.a): Promise<void> {
    for (let i = 0; i < seconds; i++) {
      this.clock.advance(1000);
      await node.antiEntropy.tick();
    }
  }

  async areEqual(): Promise<boolean> {
    const [a, b] = await Promise.all([this.a, this.b].map(({ store }) => store.select([], 0, Infinity)));
    return printColumns(a ?? []).join() === printColumns(b ?? []).join();
  }
}

const extra = (timeMs: number, value = 1): Row => [{ __name__: 'm0', i: '0' }, timeMs, value];
const pagesOn = ({ disk }: Node): number =>
  disk.files.blockNames.flatMap((name) => pageOffsets(disk.files.contents(name))).length;

test('equal replicas are compared without reading a page; a difference costs a fixed number of passes', async () => {
  const work: { requests: number; passes: number; pages: number }[] = [];
  for (const series of [60, 400]) {
    const lostMs = beginMs + 7 * hourMs;
    const equal = await Pair.open({ series, stepMs: 5 * minuteMs });
    assert.deepEqual(await equal.reconcile(), ['equal']);
    assert.deepEqual([equal.a.pagesRead, equal.b.pagesRead, equal.requests], [0, 0, 2]);

    const pair = await Pair.open({
      series,
      stepMs: 5 * minuteMs,
      skips: (node, timeMs, i) => node === 'b' && timeMs === lostMs && i === 7,
    });
    assert.deepEqual(await pair.reconcile(), ['different', 'different', 'equal']);
    work.push({
      requests: pair.requests,
      passes: pair.b.pagesRead / pagesOn(pair.b),
      pages: pagesOn(pair.b),
    });
    assert.equal(await pair.a.counted('merged_samples'), 1);
    assert.ok(
      pair.responseBytes < 4000 + series * 12,
      `${pair.responseBytes} bytes: a digest per series at most`,
    );
    assert.ok(await pair.areEqual());
  }
  const [small, large] = work;
  assert.ok(small !== undefined && large !== undefined && large.pages > 2 * small.pages);
  assert.equal(large.requests, small.requests);
  for (const { passes } of work) assert.ok(passes > 1 && passes <= 3, `${passes} passes over the pages`);
});

test('samples that the owner or a replica lacks are exchanged, in blocks and in the head', async () => {
  const pair = await Pair.open();
  for (const hours of [3, 25, 27]) {
    await pair.a.append(
      batchOf(extra(beginMs + hours * hourMs + 1), [{ only: 'a' }, beginMs + hours * hourMs, 1]),
    );
    await pair.b.append(
      batchOf(extra(beginMs + hours * hourMs + 2), [{ only: 'b' }, beginMs + hours * hourMs, 1]),
    );
  }
  await pair.b.append(batchOf(extra(beginMs - 400 * 24 * hourMs)));
  assert.deepEqual(await pair.reconcile(), ['different', 'different', 'equal']);
  assert.ok(await pair.areEqual());
  assert.deepEqual([await pair.a.counted('merged_samples'), await pair.a.counted('differences')], [13, 1]);
});

test('expired samples do not count as a difference, but newer missing ones do', async () => {
  for (const side of ['a', 'b'] as const) {
    const retainedFromMs = beginMs + 5 * hourMs + 1;
    const skips = (node: string, timeMs: number): boolean =>
      node === side && (timeMs < retainedFromMs || timeMs === beginMs + 6 * hourMs);
    const pair = await Pair.open({ skips });
    pair[side].retainedFromMs = retainedFromMs;
    assert.equal((await pair.reconcile()).at(-1), 'equal');
    assert.equal(await pair.a.counted('merged_samples'), 5);
  }
});

test("of two values for one timestamp, both replicas keep that of the higher epoch, or else the owner's", async () => {
  for (const timeMs of [beginMs + hourMs + 1, nowMs - hourMs + 1]) {
    for (const [epochOnB, winner] of [
      [4, 1],
      [5, 1],
      [6, 2],
    ] as const) {
      const pair = await Pair.open();
      await pair.a.append(batchOf(extra(timeMs, 1)), 5);
      await pair.b.append(batchOf(extra(timeMs, 2)), epochOnB);
      assert.equal((await pair.reconcile()).at(-1), 'equal');
      for (const { store } of [pair.a, pair.b])
        assert.deepEqual([...((await store.select([], timeMs, timeMs))[0]?.values ?? [])], [winner]);
    }
  }
});

function histogramAt(timeMs: number, buckets: readonly number[]): WriteBatch {
  const builder = new WriteBatchBuilder();
  const positive = {
    positiveSpans: [{ offset: 0, length: buckets.length }],
    positiveBuckets: Float64Array.from(buckets),
  };
  builder.addHistogram(
    Labels.fromRecord({ __name__: 'h' }),
    timeMs,
    new FloatHistogram({ count: 3, sum: 4, ...positive }),
  );
  return builder.finish();
}

async function bucketsOn({ store }: Node): Promise<number[]> {
  const [series] = await store.select([Matcher.create(MatchType.Equal, '__name__', 'h')], 0, Infinity);
  return [...(series?.histograms?.toArray().at(-1)?.positiveBuckets ?? [])];
}

for (const place of ['the head', 'a block', 'a block of release 0.4.0'])
  test(`histograms that differ only in their buckets are repaired in ${place}`, async () => {
    const pair = await Pair.open();
    const timeMs = place === 'the head' ? nowMs - 1 : beginMs - hourMs;
    await pair.a.append(histogramAt(timeMs, [1, 2]));
    await pair.b.append(histogramAt(timeMs, [2, 1]));
    for (const node of place === 'the head' ? [] : [pair.a, pair.b]) {
      await node.store.flushHead();
      if (place !== 'a block') dropHistogramSums(node.disk);
    }
    assert.deepEqual(await pair.reconcile(), ['different', 'different', 'equal']);
    assert.deepEqual([...(await bucketsOn(pair.a)), ...(await bucketsOn(pair.b))], [1, 2, 1, 2]);
  });

test('equal histograms match despite empty buckets or blocks of an earlier release', async () => {
  const pair = await Pair.open();
  await pair.a.append(histogramAt(nowMs - 1, [1, 2]));
  await pair.b.append(histogramAt(nowMs - 1, [1, 2, 0]));
  await pair.b.store.flushHead();
  dropHistogramSums(pair.b.disk);
  assert.deepEqual(await pair.reconcile(), ['equal']);
  assert.ok(pair.b.pagesRead > 0);
  await pair.b.store.maintain(nowMs);
  pair.b.pagesRead = 0;
  assert.deepEqual([await pair.reconcile(), pair.b.pagesRead], [['equal'], 0]);
});

test('digests without sums of histograms, as release 0.4.0 stored them, equal those with them', () => {
  const ours: Digests = new Map([[7, { samples: 1, low: 2, high: 3, histograms: 4 }]]);
  const writer = new ByteWriter();
  writeDigests(writer, ours);
  const sent = writer.finish();
  assert.deepEqual([...sent], [1, 7, 1, 2, 0, 0, 0, 3, 0, 0, 0, 5]);
  assert.deepEqual(readDigests(new ByteReader(sent)), ours);
  assert.equal(differingKeys(ours, readDigests(new ByteReader(sent.subarray(0, -1)))).size, 0);
});

test('blocks that one side lacks are sent unchanged, and only the head as samples', async () => {
  for (const side of ['a', 'b']) {
    const pair = await Pair.open({ skips: (node) => node === side });
    assert.equal((await pair.reconcile()).at(-1), 'equal');
    assert.ok(await pair.areEqual());
    assert.deepEqual([pair.blocksShared, await pair.a.counted('merged_samples')], [2, 5 * 12]);
  }
});

test('a large difference is read in pages of one pass', async () => {
  const skips = (node: string, timeMs: number, i: number): boolean =>
    timeMs >= beginMs + 24 * hourMs || (node === 'a' && i % 20 !== 0);
  const pair = await Pair.open({ series: 800, stepMs: 5 * minuteMs, skips });
  const reconciliation = pair.a.antiEntropy.reconciliation(0, {
    fromMs: beginMs,
    toMs: beginMs + 24 * hourMs - 1,
  });
  for (const _ of [1, 2]) await reconciliation.attempt();
  assert.equal(pair.requests, 1 + 2 + 1 + 1 + 3, 'days, slices twice, groups, summaries, and three pages');
  assert.equal(pair.b.pagesRead, 2 * pagesOn(pair.b));
  assert.equal(await reconciliation.attempt(), 'equal');
  assert.equal(await pair.a.counted('merged_samples'), 760 * 288);
});

test('a difference that disappears or changes between comparisons is not repaired', async () => {
  const pair = await Pair.open();
  const reconciliation = pair.a.antiEntropy.reconciliation(0, { fromMs: 0, toMs: nowMs });
  const rows = [extra(nowMs - 3), extra(nowMs - 2)];
  for (const row of rows) {
    await pair.a.append(batchOf(row));
    assert.equal(await reconciliation.attempt(), 'different');
  }
  await pair.b.append(batchOf(...rows));
  assert.equal(await reconciliation.attempt(), 'equal');
  assert.deepEqual([await pair.a.counted('merged_samples'), await pair.a.counted('differences')], [0, 0]);
});

test('a deletion that only one replica has applied so far is not undone', async () => {
  for (const side of ['a', 'b'] as const) {
    const pair = await Pair.open();
    const remove = async (node: Node): Promise<void> => {
      node.deletions03.deletedAtMs = pair.clock.monotonicMs();
      await node.store.delete([Matcher.create(MatchType.Equal, 'i', '1')], beginMs + hourMs, nowMs);
    };
    await remove(pair[side]);
    assert.deepEqual(await pair.reconcile(), ['blocked']);
    await remove(pair[side === 'a' ? 'b' : 'a']);
    await pair.a.store.maintain(nowMs);
    assert.deepEqual(await pair.reconcile(), ['equal']);
  }
});

test('a replica refuses a request if it is out of sync or in another epoch, or if the request is malformed', async () => {
  const pair = await Pair.open();
  const { table } = pair.b.view;
  for (const change of [{ inSync: ['a'] }, { epoch: 2 }]) {
    const shards = table.shards.map((entry) => ({ ...entry, ...change }));
    pair.b.view.update({ self: 'b', table: { ...table, shards }, live: ['a', 'b'] });
    await assert.rejects(pair.reconcile(), /b is not an in-sync replica of shard 0 in epoch 1/);
  }
  for (const bytes of [[], [2], [2, 9, 0, 1, 0, 0, 0], [3, 0, 0, 1, 0, 0, 0]])
    await assert.rejects(pair.b.antiEntropy.answer(Uint8Array.from(bytes)), { code: 'bad_batch' });
});

test('the owner reconciles each quarter of an hour once, five minutes after its end', async () => {
  const pair = await Pair.open();
  await pair.tick(60);
  const { requests } = pair;
  await pair.b.append(batchOf(extra(nowMs - 10 * minuteMs + 1)));
  await pair.tick(230);
  assert.deepEqual([pair.requests, await pair.areEqual()], [requests, false]);
  await pair.tick(90);
  assert.deepEqual([await pair.areEqual(), await pair.a.counted('differences')], [true, 1]);
  pair.requests = 0;
  await pair.tick(3600);
  assert.equal(pair.requests, 4);
});

const historyFromMs = beginMs - 60 * dayMs;
const ofHistory = (name: string, isKept: (timeMs: number) => boolean = () => true) =>
  sampledSeries({ __name__: name }, historyFromMs, historyFromMs + 40 * dayMs, 5 * minuteMs, (timeMs) =>
    isKept(timeMs) ? (timeMs / minuteMs) % 977 : undefined,
  );

async function applyRules(
  pair: Pair,
  node: Node,
  rules: HistoryRules,
  compacts = true,
  allowsLongBlocks = true,
): Promise<void> {
  const inForce = { ...rules, graceEndMs: 0, formerLongestMs: 0 };
  node.directory.follow({ rules: inForce, hasQuorum: true, allowsLongBlocks });
  pair.clock.advance(minuteMs);
  if (compacts) await node.directory.maintain();
}

test('long blocks are compared by day with day blocks, and a missing day is sent alone', async () => {
  const pair = await Pair.open();
  const lostMs = historyFromMs + 20 * dayMs;
  await importSeries(pair.a.store, [ofHistory('h')]);
  await importSeries(pair.b.store, [ofHistory('h', (timeMs) => timeMs < lostMs || timeMs >= lostMs + dayMs)]);
  await applyRules(pair, pair.a, {});
  assert.ok(pair.a.store.stats().blocks < 10);
  const before = pair.b.store.stats().samples;
  assert.deepEqual(await pair.reconcile(), ['different', 'different', 'equal']);
  assert.deepEqual([pair.blocksShared, pair.b.store.stats().samples - before], [1, 288]);
  await applyRules(pair, pair.b, {});
  await pair.reconcile();
  pair.a.pagesRead = pair.b.pagesRead = 0;
  assert.deepEqual([await pair.reconcile(), pair.a.pagesRead, pair.b.pagesRead], [['equal'], 0, 0]);
});

const historyRules: HistoryRules = {
  retention: [{ match: matching('short'), timeMs: 35 * dayMs }],
  downsampling: [{ match: matching('coarse'), afterMs: 30 * dayMs, resolutionMs: hourMs }],
};

test('a replica that has not yet applied or received the policy is not reported as different', async () => {
  const pair = await Pair.open();
  for (const { store } of [pair.a, pair.b])
    await importSeries(store, [ofHistory('coarse'), ofHistory('short')]);
  await applyRules(pair, pair.a, historyRules);
  assert.ok(pair.a.store.stats().samples < pair.b.store.stats().samples / 2);
  assert.deepEqual(await pair.reconcile(), ['partial']);
  await applyRules(pair, pair.b, historyRules, false);
  assert.equal(pair.a.directory.stage.id, pair.b.directory.stage.id);
  assert.deepEqual(await pair.reconcile(), ['equal']);
  await pair.b.directory.maintain();
  assert.equal(pair.a.store.stats().samples, pair.b.store.stats().samples);
  assert.deepEqual([await pair.reconcile(), await pair.a.counted('differences')], [['equal'], 0]);
});

for (const allowsLongBlocks of [true, false])
  test(`replicas that downsampled different samples end with the fuller summaries, in ${allowsLongBlocks ? 'long' : 'day'} blocks`, async () => {
    const pair = await Pair.open();
    const lacks = (atMs: number) => (timeMs: number) => timeMs !== historyFromMs + atMs;
    await importSeries(pair.a.store, [ofHistory('coarse', lacks(2 * dayMs + 20 * minuteMs))]);
    await importSeries(pair.b.store, [ofHistory('coarse', lacks(5 * dayMs + 3 * hourMs))]);
    for (const node of [pair.a, pair.b]) await applyRules(pair, node, historyRules, true, allowsLongBlocks);
    assert.equal((await pair.reconcile()).at(-1), 'equal');
    const [a, b] = await Promise.all([pair.a, pair.b].map(({ store }) => store.select([], 0, beginMs - 1)));
    assert.deepEqual(a, b);
    const { timestamps = [], summaries } = a?.[0] ?? {};
    const samples = Array.from(timestamps, (_, i) => summaries?.[i * 7] || 1).reduce(
      (sum, count) => sum + count,
    );
    assert.equal(samples, 40 * 288);
  });

test('replicas that delete before and after downsampling agree within a minute, and report no difference', async () => {
  const pair = await Pair.open();
  const range = {
    fromMs: historyFromMs + 2 * dayMs + 20 * minuteMs,
    toMs: historyFromMs + 3 * dayMs + 20 * minuteMs,
  };
  const deletions = { last: 1, entries: [{ ...range, selectors: ['coarse'], number: 1 }] };
  for (const { store } of [pair.a, pair.b]) await importSeries(store, [ofHistory('coarse')]);
  await applyRules(pair, pair.a, historyRules);
  for (const { view, store } of [pair.a, pair.b]) {
    view.update({ ...view.state, deletions });
    await store.applyDeletions(view.deletions.after(0), 1);
  }
  await pair.tick(5);
  await applyRules(pair, pair.b, historyRules);
  assert.ok(!(await pair.areEqual()));
  await pair.tick(60);
  assert.ok(await pair.areEqual());
  assert.deepEqual(await pair.a.store.select([], range.fromMs, range.toMs), []);
  assert.equal(await pair.a.counted('differences'), 0);
});

test('replicas that downsampled different histograms keep the same one', async () => {
  const pair = await Pair.open();
  for (const [sum, node] of [pair.a, pair.b].entries()) {
    const histogram = new FloatHistogram({ count: 1, zeroCount: 1, sum });
    const [fromMs, endMs] = [historyFromMs + minuteMs, historyFromMs + hourMs];
    await importSeries(node.store, [
      sampledSeries({ __name__: 'coarse' }, fromMs, endMs, 5 * minuteMs, () => histogram),
    ]);
    await applyRules(pair, node, historyRules);
  }
  const results = await pair.reconcile();
  assert.deepEqual([results[0], results.at(-1)], ['different', 'equal']);
});
