import assert from 'node:assert/strict';
import test from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { CounterResetHint, HistogramColumn, RowBuilder } from '../../../lib/model/index.ts';
import { growingHistograms } from '../../../lib/model/testing/growing_histograms.ts';
import type { Annotations } from '../eval/annotations.ts';
import { HistogramWindow } from '../eval/mixed_windows.ts';
import { SeriesNotes } from '../eval/notes.ts';
import { histogramChange, reconciledChange } from './histogram_change.ts';

function withNotes<T>(compute: (notes: SeriesNotes) => T): [T, Set<string>] {
  const said = new Set<string>();
  const say = (text: string): void => void said.add(text);
  const annotations: Pick<Annotations, 'warn' | 'info'> = { warn: say, info: say };
  return [compute(new SeriesNotes(annotations as Annotations, { start: 0, end: 0 }, 'h')), said];
}

test('the ends and breaks of a window give the same change, bit for bit, as all of its histograms', () => {
  const builder = new RowBuilder();
  for (let seed = 1; seed <= 60; seed++) {
    const random = seededRandom(seed);
    const samples = Array.from(
      { length: 80 },
      growingHistograms(random, { unit: 0.1, isCustom: seed % 4 === 0 }),
    );
    const window = new HistogramWindow(HistogramColumn.of(samples), undefined);
    window.timestamps = Float64Array.from(samples, (_, i) => 10 * (i + 1));
    const starts =
      seed % 3 === 0 ? window.timestamps.map((atMs) => (random.below(9) ? 0 : atMs - 5)) : undefined;
    const isCounter = seed % 5 !== 0;
    for (const length = 2 + random.below(20); window.from + length <= 80; window.from += random.below(5)) {
      window.to = window.from + length;
      assert.deepEqual(
        withNotes((notes) => histogramChange(window, starts, isCounter, notes, builder)?.toHistogram()),
        withNotes((notes) =>
          reconciledChange(window, starts, isCounter, notes)
            ?.toHistogram()
            .withHint(CounterResetHint.Gauge)
            .compact(),
        ),
        `from sample ${window.from} of seed ${seed}`,
      );
    }
  }
});
