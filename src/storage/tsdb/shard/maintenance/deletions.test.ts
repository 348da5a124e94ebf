import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FloatHistogram, Labels, Matcher, WriteBatchBuilder } from '../../../../lib/model/index.ts';
import { deleteRanges, isAnyInRanges, withoutRanges } from './deletions.ts';

const range = (fromMs: number, toMs: number) => ({
  matchers: [Matcher.create('=', 'job', 'a')],
  fromMs,
  toMs,
});

test('a batch loses exactly the deleted samples, in every column', () => {
  const builder = new WriteBatchBuilder();
  for (const timeMs of [1, 2, 3, 4]) builder.add(Labels.fromRecord({ job: 'a' }), timeMs, timeMs);
  builder.addHistogram(
    Labels.fromRecord({ job: 'b' }),
    2,
    new FloatHistogram({ schema: 0, count: 0, sum: 7 }),
  );
  const whole = { ...builder.finish(), startTimes: Float64Array.of(11, 12, 13, 14, 15) };
  const { batch } = withoutRanges(whole, [range(2, 3), range(8, 9)]);
  assert.deepEqual(
    [`${batch.timestamps}`, `${batch.startTimes}`, batch.histograms?.at(2)?.sum],
    ['1,4,2', '11,14,15', 7],
  );
  assert.deepEqual(
    [range(4, 5), range(5, 6)].map((one) => isAnyInRanges(whole, [one])),
    [true, false],
  );
});

test('a deletion reaches the caches, and the WAL whenever a replay could bring its samples back', async () => {
  const effectsOf = async (fromMs: number, inHead: number, tombstones: object[] = []): Promise<string> => {
    const effects: string[] = [];
    const note = (name: string) => async () => void effects.push(name);
    const parts = {
      head: { maxTimeMs: () => 200, floorMs: () => 100, delete: () => inHead },
      blocks: {
        delete: (_: unknown, _from: number, _to: number, write: (all: object[]) => unknown) =>
          write(tombstones),
        storage: { deletions: {}, copyDeletions: note('copy') },
      },
      commit: { assertReady: () => undefined, write: note('catalog') },
      writer: { write: async (_: number, newestMs: number) => effects.push(`WAL until ${newestMs}`) },
      pastChanges: { note: note('cache') },
      bySeries: { noteDeletion: note('reads') },
      clock: { nowMs: () => 0 },
    };
    await deleteRanges(parts as never, [range(fromMs, 300)]);
    return effects.join(', ');
  };
  assert.equal(await effectsOf(100, 0), 'cache, reads, catalog, copy');
  for (const effects of [effectsOf(100, 1), effectsOf(99, 0), effectsOf(100, 0, [{}])])
    assert.equal(await effects, 'cache, reads, WAL until 200, copy');
});
