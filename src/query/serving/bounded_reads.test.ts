/** Reads of real stores on a clock that counts work, so that limits on time and memory are exact. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { Clock } from '../../lib/base/index.ts';
import { Labels, WriteBatchBuilder } from '../../lib/model/index.ts';
import { fakeNodeMemory } from '../../lib/promql/testing/node_memory.ts';
import {
  dayMs,
  HistoryStore,
  importSeries,
  originMs,
  sampledSeries,
} from '../../storage/tsdb/testing/history_store.ts';
import {
  Coordinator,
  errorResponse,
  execute,
  okResponse,
  type Replicas,
  scopedShards,
  selectInBatches,
} from '../distributed/index.ts';
import { Engine, type EngineLimits, parseSelector } from '../promql/index.ts';
import { beginRead } from './cluster_reads.ts';
import { federate } from './federation.ts';
import { Lookups } from './lookups.ts';
import type { LookupSpec } from './messages.ts';
import { viewOf } from './testing/view_of.ts';

/** One for each label set that is built or compared. */
let work = 0;
const [{ fromSortedFlat }, { compare }] = [Labels, Labels.prototype];
Labels.fromSortedFlat = (flat) => {
  work++;
  return fromSortedFlat(flat);
};
Labels.prototype.compare = function (other) {
  work++;
  return compare.call(this, other);
};

const nowMs = originMs + 2 * dayMs;
const wideSeries = 17_000;
const pairs = 300;
const history = await HistoryStore.open(nowMs);
after(() => history.directory.close());
const stores = [history.store, await history.directory.openShard(1)];

/** Each shard has `pairs` series of a and of b, in two blocks and in the head. `wide` is in the head of shard 0. */
for (const store of stores) {
  const names = ['a', 'b'].flatMap((name) =>
    Array.from({ length: pairs }, (_, i) => ({ __name__: name, id: `${i}`, instance: `${store.shard}` })),
  );
  const sampleOf = ({ __name__, id }: (typeof names)[number]): number =>
    (__name__ === 'a' ? 2 : 1) * (Number(id) + 1);
  await importSeries(
    store,
    names.map((one) => sampledSeries(one, originMs, nowMs, 1_800_000, () => sampleOf(one))),
  );
  const builder = new WriteBatchBuilder();
  for (const one of names) builder.add(Labels.fromRecord(one), nowMs, sampleOf(one));
  for (let i = 0; store.shard === 0 && i < wideSeries; i++)
    builder.add(
      Labels.fromRecord({ __name__: 'wide', id: `${(i * 7919) % wideSeries}`, job: 'wide' }),
      nowMs,
      1,
    );
  await store.append(builder.finish(), { epoch: 1, nowMs });
}

/** Shard 0 is local to the reading worker; shard 1 is read through the wire formats. */
function worker(own: Partial<EngineLimits> = {}, hasRoom = true) {
  const abort = new AbortController();
  const seen = { longestSlice: 0, sliceStart: work, onPause: (): void => undefined };
  const endSlice = (): number => {
    seen.longestSlice = Math.max(seen.longestSlice, work - seen.sliceStart);
    seen.sliceStart = work;
    return seen.longestSlice;
  };
  const clock: Clock = {
    nowMs: () => nowMs,
    monotonicMs: () => work / 100,
    after(ms, run) {
      if (ms === 0)
        setImmediate(() => {
          endSlice();
          seen.onPause();
          run();
        });
      return { cancel: () => undefined };
    },
  };
  const limits = { samplesMax: 1e9, timeoutMs: 1e9, lookbackMs: 1_800_000, memoryMax: 0, ...own };
  const memory = fakeNodeMemory(() => hasRoom);
  const engine = new Engine({ limits, clock, memory });
  const open = (shards: readonly number[]) =>
    viewOf(
      stores.filter(({ shard }) => shards.includes(shard)),
      clock,
    );
  const replicas: Replicas = {
    near: { shardsOf: () => [0], groups: (shards) => [shards], open },
    assignment: () => ({
      tableVersion: 1,
      whole: [{ nodeId: 'n', shards: [0, 1] }],
      scattered: [],
      missing: [],
    }),
    async execute({ shards }, _kind, payload, signal) {
      const scoped = scopedShards(open(shards), [parseSelector('{id=~"1.*"}'), parseSelector('{id!=""}')]);
      const context = {
        engine,
        shards: scoped,
        shardOf: () => 1,
        startDeadline: () => undefined,
        checkTable: () => undefined,
      };
      return [await execute(payload, context, signal).then(okResponse, errorResponse)];
    },
    newerTable: async () => undefined,
  };
  const deps = { engine, replicasFor: () => replicas, memoryMax: limits.memoryMax };
  const { signal } = abort;
  return {
    abort,
    seen,
    endSlice,
    memory,
    async query(expr: string, steps = 1): Promise<number[]> {
      const range = {
        startMs: nowMs - (steps - 1) * 60_000,
        endMs: nowMs,
        stepMs: 60_000,
        instant: steps === 1,
      };
      const query = { expr, range, limits, subqueryStepMs: 60_000, partialResponse: false };
      const { value } = await new Coordinator(engine, replicas, clock).run(query, signal);
      assert.ok(value.type === 'vector' || value.type === 'matrix');
      return value.type === 'vector' ? [...value.values] : value.series.flatMap(({ values }) => [...values]);
    },
    async lookUp(what: LookupSpec['what'], selector: string, limit = 0) {
      const spec = { what, label: 'id', selectors: [selector], fromMs: 0, toMs: nowMs, limit };
      return JSON.parse(new TextDecoder().decode((await new Lookups(deps).answer(spec, signal)).data));
    },
    async federate(...selectors: string[]): Promise<string> {
      const format = { type: 'text', escaping: 'underscores' } as const;
      const outcome = await federate(
        { selectors, format, externalLabels: {}, nowMs, lookbackMs: 1 },
        deps,
        signal,
      );
      if (outcome.status !== 200) throw new Error(outcome.message);
      return new TextDecoder().decode(outcome.body);
    },
    async batches(selector: string) {
      const read = beginRead(deps, {}, 1000, signal);
      const all = [];
      for await (const batch of selectInBatches(read, {
        anyOf: [parseSelector(selector)],
        fromMs: 0,
        toMs: nowMs,
      }))
        all.push(batch);
      return all;
    },
  };
}

type Worker = ReturnType<typeof worker>;
const small = { memoryMax: 300_000 };
const overLimit = /--query\.max-memory/;

test('an aggregation over a join holds one batch of samples at a time', async () => {
  const limits = { memoryMax: 1_500_000, samplesMax: 1_100_000 };
  assert.deepEqual(await worker(limits).query('sum(a / b)', 2000), new Array(2000).fill(4 * pairs));
  assert.deepEqual(await worker(limits).query('count(a unless b)', 2000), []);
});

test('an instant query over a long range is split until its batches fit', async () => {
  await assert.rejects(worker(small).query('a[3d]'), overLimit);
  assert.deepEqual(await worker(small).query('sum(quantile_over_time(0.5, b[3d]))'), [pairs * (pairs + 1)]);
  assert.deepEqual(await worker(small).query('sum(count_over_time(a[3d]))'), [2 * pairs * 97]);
});

test('series that become equal are found although their shard is split', async () => {
  for (const expr of [
    'sum(stddev_over_time({instance="0"}[3d]))',
    'sum(label_replace(stddev_over_time(a[3d]), "id", "0", "id", "99"))',
  ])
    await assert.rejects(worker({ memoryMax: 2_000_000 }).query(expr), /same labelset/, expr);
});

const wideReads: Record<string, (reader: Worker) => Promise<number | undefined>> = {
  aggregation: async (reader) => (await reader.query('count({job="wide"})'))[0],
  'raw selection': async (reader) => (await reader.query('{job="wide"}[1m]')).length,
  series: async (reader) => (await reader.lookUp('series', 'wide')).length,
  federation: async (reader) => (await reader.federate('{job="wide"}')).split('\n').length - 2,
};

for (const [name, read] of Object.entries(wideReads)) {
  test(`${name}: a large shard is read with pauses, and a cancellation ends the read at the next`, async () => {
    assert.equal(await read(worker()), wideSeries);
    const [cancelled, before] = [worker(), work];
    cancelled.seen.onPause = () => cancelled.abort.abort(new Error('canceled'));
    await assert.rejects(read(cancelled), /canceled/);
    await new Promise(setImmediate);
    assert.ok(work - before < wideSeries / 2, `${work - before}`);
  });
}

test('no slice of an aggregation or of a limited lookup grows with the shard', async () => {
  const reader = worker({ memoryMax: 8_000_000 });
  await reader.query('count({job="wide"})');
  await reader.lookUp('series', 'wide', 5);
  assert.ok(reader.endSlice() < wideSeries, `${reader.endSlice()}`);
});

test('a cancelled read of blocks does not fail another that shares its index search', async () => {
  const [first, second] = [worker(), worker()];
  first.seen.onPause = () => first.abort.abort(new Error('canceled'));
  const selector = '{instance="0",id!="none"}';
  const [, batches] = await Promise.all([
    assert.rejects(first.batches(selector), /canceled/),
    second.batches(selector),
  ]);
  assert.deepEqual(
    batches.map(({ series, isIncomplete }) => [series.length, isIncomplete]),
    [[2 * pairs, false]],
  );
});

test('lookups are charged, and hold only about as much as their limit', async () => {
  for (const what of ['series', 'labelValues', 'cardinality'] as const)
    await assert.rejects(worker(small).lookUp(what, 'wide'), overLimit, what);
  const series: { id: string }[] = await worker(small).lookUp('series', 'wide', 3);
  assert.deepEqual(
    series.map(({ id }) => id),
    ['0', '1', '10'],
  );
  assert.deepEqual(await worker(small).lookUp('labelValues', 'wide', 3), ['0', '1', '10']);
  await assert.rejects(worker({}, false).lookUp('series', 'wide'), /--memory\.limit/);
});

test('lookups and federation release their reservation, whether they succeed or fail', async () => {
  const reads = [
    (reader: Worker) => reader.lookUp('series', 'wide'),
    (reader: Worker) => reader.federate('{job="wide"}'),
  ];
  for (const read of reads) {
    for (const memoryMax of [0, 6e6]) {
      const reader = worker({ memoryMax });
      await read(reader).catch(() => undefined);
      const { peakBytes, heldBytes, pendingBytes } = reader.memory;
      assert.deepEqual([peakBytes > 0, heldBytes, pendingBytes], [true, 0, 0]);
    }
  }
});

test('the selectors of a federation request share one budget, and batches give the same response', async () => {
  const selectors = ['a{id=~"1.*"}', '{instance=~"0|1"}'];
  assert.equal(
    await worker({ memoryMax: 600_000 }).federate(...selectors),
    await worker().federate(...selectors),
  );
  const tight = { memoryMax: 90_000 };
  await worker(tight).federate('a');
  await assert.rejects(worker(tight).federate('a', 'b'), overLimit);
});

test('a selection larger than the memory limit comes in label order, each series once', async () => {
  const selector = '{instance=~"0|1",id!="17"}';
  const [whole, batches] = [
    await worker().batches(selector),
    await worker({ memoryMax: 600_000 }).batches(selector),
  ];
  const shown = (all: typeof whole): string[] =>
    all.flatMap(({ series }) => series.map(({ labels, values }) => `${labels} ${values}`));
  assert.deepEqual([whole.length, shown(whole).length], [1, 4 * (pairs - 1)]);
  assert.ok(batches.length > 10);
  assert.deepEqual(shown(batches), shown(whole));
});
