import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { singleEntry } from '../../cluster/index.ts';
import type { Logger } from '../../lib/base/index.ts';
import {
  deltaStartTime,
  Labels,
  placementShard,
  pointsOf,
  seriesOfPoints,
  unitePoints,
  unsettledMs,
  WriteBatchBuilder,
} from '../../lib/model/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { ClusterView } from '../shards/index.ts';
import { openStoreDirectory, type ShardStore } from '../tsdb/index.ts';
import { storeOptions } from '../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../tsdb/testing/memory_engine.ts';
import { EarlierTotals } from './earlier_totals.ts';
import { type SelectFromCluster, StoredSamples } from './stored_samples.ts';

const shards = 128;
/** The start of a block's range. */
const nowMs = 236_111 * 7_200_000;
const labels = Labels.fromRecord({ __name__: 'm', job: 'j', instance: 'i', path: '/' });

async function setUp(context: TestContext) {
  const directory = await openStoreDirectory(
    'memory',
    storeOptions({ openEngine: new MemoryDisk().openEngine }),
  );
  context.after(() => directory.close());
  const home = await directory.openShard(placementShard(labels, shards));
  const spread = await directory.openShard(placementShard(labels, shards, ['path']));
  const clock = new VirtualClock(nowMs);
  const view = new ClusterView('a', shards, clock);
  const state = { selects: 0, fence: Promise.resolve(), isDown: false, warnings: 0, rangeMs: 0 };
  const united = async () => {
    const found = await Promise.all(
      [home, spread].map((store) => store.bySeries.samples(labels, 0, 2 * nowMs)),
    );
    return seriesOfPoints(labels, found.flatMap((one) => (one ? [pointsOf(one)] : [])).reduce(unitePoints));
  };
  const select: SelectFromCluster = async (_, fromMs, toMs) => {
    state.selects++;
    state.rangeMs = toMs - fromMs;
    const all = await united();
    const isFound = !state.isDown && all.timestamps.some((timeMs) => timeMs <= toMs);
    return { series: isFound ? [all] : [], isIncomplete: state.isDown };
  };
  const log = { warn: () => state.warnings++ } as unknown as Logger;
  const totals = new EarlierTotals(view, new StoredSamples(view, select, clock), () => state.fence, {
    clock,
    log,
    reportGap: () => undefined,
    isTableCurrent: async () => true,
  });
  const add = (store: ShardStore, second: number) => {
    const builder = new WriteBatchBuilder();
    builder.add(labels, nowMs + second * 1000, 5, deltaStartTime);
    const batch = builder.finish();
    return totals.append(store, batch, (earlierTotals) =>
      store.append(batch, { epoch: 1, nowMs, earlierTotals }),
    );
  };
  const placeBy = (...names: string[]): void => {
    const version = view.table.version + 1;
    const placement = { since: version, jobs: [{ job: 'j', labels: names, mixedUntilMs: unsettledMs }] };
    const entries = Array.from({ length: shards }, () => singleEntry('a', 1));
    view.update({ self: 'a', table: { version, shards: entries, placement }, live: ['a'] });
  };
  return { view, clock, home, spread, state, add, placeBy, values: async () => [...(await united()).values] };
}

test('a total follows its series to another shard and back, with one read of the cluster for each move', async (context) => {
  const { home, spread, state, add, placeBy, values } = await setUp(context);
  await add(home, 1);
  placeBy('path');
  await assert.rejects(add(home, 2), /former placement rules/);
  for (const second of [2, 3]) await add(spread, second);
  placeBy();
  for (const second of [2, 4, 5]) assert.equal((await add(home, second)).firstError, undefined);
  assert.deepEqual(await values(), [5, 10, 15, 20, 25]);
  assert.equal(state.selects, 3, 'the retry needs one too');
});

test('a moved total is read only when the former owner has the new placement rules', async (context) => {
  const { home, spread, state, add, placeBy, values } = await setUp(context);
  await add(home, 1);
  const fence = Promise.withResolvers<void>();
  state.fence = fence.promise;
  placeBy('path');
  const added = add(spread, 2);
  await turn();
  assert.equal(state.selects, 0);
  fence.resolve();
  await added;
  assert.deepEqual(await values(), [5, 10]);
});

test('a total continues from a block', async (context) => {
  const { home, add, values } = await setUp(context);
  await add(home, -1);
  await home.flushHead();
  await add(home, 1);
  assert.deepEqual(await values(), [5, 10]);
});

for (const [outcome, isDown, expected] of [
  ['continues when the node returns', false, [5, 10]],
  ['starts again after a minute, with a warning', true, [5, 5]],
] as const)
  test(`a total on an unreachable node ${outcome}`, async (context) => {
    const { clock, home, spread, state, add, placeBy, values } = await setUp(context);
    await add(home, 1);
    placeBy('path');
    state.isDown = true;
    await assert.rejects(add(spread, 2), /is unreachable/);
    clock.advance(60_000);
    state.isDown = isDown;
    await add(spread, 2);
    assert.deepEqual(await values(), expected);
    assert.equal(state.warnings, Number(isDown));
  });

test('an old delta reads two hours from the cluster, and does not replace the current total', async (context) => {
  const { home, spread, state, add, placeBy, values } = await setUp(context);
  for (const second of [1, 2]) await add(home, second);
  placeBy('path');
  await add(spread, -4_000);
  assert.equal(state.rangeMs, 7_200_000);
  await add(spread, 3);
  assert.equal((await values()).at(-1), 15);
});

test('a total starts again with a warning if the node with the pending handoff is dead', async (context) => {
  const { view, home, state, add, values } = await setUp(context);
  const entries = Array.from({ length: shards }, () => ({ ...singleEntry('a', 2), holders: ['b'] }));
  view.update({ self: 'a', table: { version: 1, shards: entries }, live: ['a'] });
  for (const second of [1, 2]) await add(home, second);
  assert.deepEqual(await values(), [5, 10]);
  assert.equal(state.warnings, 1);
});
