import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom, shuffle } from '../../../../lib/base/index.ts';
import { Labels, type SeriesColumns, seriesWithin } from '../../../../lib/model/index.ts';
import { addRaw, assertSameSamples, type RawSamples } from '../../testing/raw_samples.ts';
import { temporaryDirectory, testScope } from '../../testing/sources.ts';
import { groupCount } from '../source.ts';
import { DownloadedSeries } from './downloaded_series.ts';

test('overlapping pieces in any order come back as whole series, also beyond the memory budget', (context) => {
  const random = seededRandom(1);
  const all = Array.from({ length: 200 }, (_, i): SeriesColumns => {
    const timestamps = Float64Array.from({ length: 100 }, (_, at) => 1e12 + at * 1000 + random.below(3));
    // The first metric alone exceeds the budget.
    const labels = Labels.fromRecord({ __name__: `m${i < 100 ? 0 : i >> 2}`, instance: String(i) });
    return { labels, timestamps, values: timestamps.map(() => random.next()) };
  });
  const downloaded = new DownloadedSeries(testScope(), 4096, temporaryDirectory(context));
  context.after(() => downloaded.close());
  const pieces = all.flatMap((series) =>
    [0, 40_000, 80_000].map((ms) => seriesWithin(series, 1e12 + ms, 1e12 + ms + 45_000)),
  );
  for (const piece of shuffle(pieces, random)) downloaded.columns(piece);
  const [actual, expected]: [RawSamples, RawSamples] = [{}, {}];
  let count = 0;
  for (let group = 0; group < groupCount; group++) {
    for (const series of downloaded.read(group)) {
      addRaw(actual, series);
      count++;
    }
  }
  for (const series of all) addRaw(expected, series);
  assertSameSamples(actual, expected);
  assert.equal(count, all.length);
});

test('`up` can be read without the other metrics, and is still among all series', (context) => {
  const downloaded = new DownloadedSeries(testScope(), 4096, temporaryDirectory(context));
  context.after(() => downloaded.close());
  for (const name of ['a', 'up', 'z']) {
    const labels = Labels.fromRecord({ __name__: name, instance: 'one' });
    downloaded.columns({ labels, timestamps: Float64Array.of(1e12), values: Float64Array.of(1) });
  }
  const names = (isUpEnough: boolean): string[] =>
    Array.from({ length: groupCount }, (_, group) => [...downloaded.read(group, isUpEnough)])
      .flat()
      .map(({ labels }) => labels.metricName);
  assert.deepEqual(names(true), ['up']);
  assert.deepEqual(names(false).sort(), ['a', 'up', 'z']);
});
