import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pace } from '../../../../lib/base/index.ts';
import { Labels, WriteBatchBuilder } from '../../../../lib/model/index.ts';
import { dayMs, HistoryStore, originMs } from '../../testing/history_store.ts';

test('slices have each series once, and keep names together, although the head is flushed between them', async (context) => {
  const history = await HistoryStore.open(originMs);
  const { store, clock } = history;
  context.after(() => history.directory.close());
  const append = async (names: string[], timeMs: number): Promise<void> => {
    const builder = new WriteBatchBuilder();
    for (const __name__ of names)
      for (let i = 0; i < 100; i++) builder.add(Labels.fromRecord({ __name__, id: `${i}` }), timeMs, i);
    await store.append(builder.finish(), { epoch: 1, nowMs: timeMs });
  };
  await append(['a', 'b'], originMs);
  const pace = new Pace(clock, { sliceMs: 0, breathe: async () => undefined });
  const slices = await store.slicer.cut([{ matchers: [], fromMs: 0, toMs: originMs }], {
    pace,
    ignoresNames: true,
  });
  assert.equal(slices.length, 4);
  await append(['a'], originMs + 1);
  for (const slice of slices)
    for (const { timestamps } of await store.select([], 0, originMs + 1, { slice, pace }))
      assert.deepEqual([...timestamps], [originMs], 'a later scrape is hidden');
  const ids: string[] = [];
  for (const slice of slices) {
    const found = await store.select([], 0, originMs, { slice, pace });
    const { a = [], b = [] } = Object.groupBy(found, ({ labels }) => labels.metricName);
    assert.deepEqual(
      a.map(({ values }) => values),
      b.map(({ values }) => values),
    );
    ids.push(...a.map(({ labels }) => labels.get('id')));
    clock.advance(dayMs);
    // The new series take the slots of flushed ones.
    await append([`later_${ids.length}`], clock.nowMs());
    await history.maintain();
    assert.equal(store.bySeries.headRef(Labels.fromRecord({ __name__: 'a', id: '0' })), -1);
  }
  assert.deepEqual([ids.length, new Set(ids).size], [100, 100]);
});

test('slices leave out the series that ended before every selected range', async (context) => {
  const { store, clock, directory } = await HistoryStore.open(originMs);
  context.after(() => directory.close());
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < 100; i++)
    builder.add(Labels.fromRecord({ __name__: 'a', id: `${i}` }), originMs + i, i);
  await store.append(builder.finish(), { epoch: 1, nowMs: originMs + 100 });
  const pace = new Pace(clock, { sliceMs: 0, breathe: async () => undefined });
  const queries = [90, 60].map((ms) => ({ matchers: [], fromMs: originMs + ms, toMs: originMs + 100 }));
  let [pinned, read] = [0, 0];
  for (const slice of await store.slicer.cut(queries, { pace, ignoresNames: true })) {
    pinned += slice.ofHead([]).refs.length;
    read += (await store.select([], originMs + 60, originMs + 100, { slice, pace })).length;
  }
  assert.deepEqual([pinned, read], [40, 40]);
});
