import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { BlockWriter } from '../../../formats/prometheus_files/index.ts';
import { writeDownsampledBlock } from '../../../formats/prometheus_files/testing/downsampled_block.ts';
import { seededRandom } from '../../../lib/base/index.ts';
import {
  CounterResetHint,
  FloatHistogram,
  followsPrevious,
  HistogramColumn,
  Labels,
  type SeriesColumns,
  Summary,
  summaryAt,
} from '../../../lib/model/index.ts';
import { metaOf } from '../testing/directories.ts';
import { noProgress, temporaryDirectory, testScope } from '../testing/sources.ts';
import { openPrometheus } from './prometheus_source.ts';
import { groupCount } from './source.ts';

const [minuteMs, hourMs] = [60_000, 3_600_000];
const startMs = Date.UTC(2026, 0, 1);
const labels = Labels.fromRecord({ __name__: 'x' });

/** A sample a minute, by the minutes since the start. */
function scraped(fromHour: number, toHour: number, valueAt = (minute: number) => minute): SeriesColumns {
  const minutes = Float64Array.from({ length: (toHour - fromHour) * 60 }, (_, at) => fromHour * 60 + at);
  return {
    labels,
    timestamps: minutes.map((minute) => startMs + minute * minuteMs + 7000),
    values: minutes.map(valueAt),
  };
}

function writeBlock(
  directory: string,
  resolutionMs: number,
  series: SeriesColumns,
  externalLabels = {},
): void {
  const minMs = Math.floor((series.timestamps[0] as number) / hourMs) * hourMs;
  const maxMs = Math.ceil((series.timestamps.at(-1) as number) / hourMs) * hourMs;
  if (resolutionMs > 0) {
    writeDownsampledBlock(directory, { resolutionMs, externalLabels, minMs, maxMs, series: [series] });
    return;
  }
  const writer = new BlockWriter(directory, 1);
  writer.add(series);
  const block = writer.finish();
  const meta = { ...metaOf(block), minTime: minMs, maxTime: maxMs, thanos: { labels: externalLabels } };
  writeFileSync(join(block, 'meta.json'), JSON.stringify(meta));
}

function imported(directory: string, selection = {}) {
  const scope = testScope(selection);
  const source = openPrometheus(directory, scope, noProgress);
  const points = source.parts.flatMap((part) =>
    Array.from({ length: groupCount }, (_, group) => Array.from(part.read(group), pointsOf).flat()).flat(),
  );
  source.close();
  assert.deepEqual([...scope.findings.damage], []);
  return {
    points: points.sort((a, b) => a.timeMs - b.timeMs),
    warnings: [...scope.findings.warnings].join('\n'),
  };
}

function pointsOf({ labels, timestamps, values, histograms, summaries }: SeriesColumns) {
  return Array.from(timestamps, (timeMs, at) => {
    const value = values[at] as number;
    const isPlain = summaryAt(summaries, at, Summary.Count) === 0;
    const field = (name: Summary, ofPlain: number) => (isPlain ? ofPlain : summaryAt(summaries, at, name));
    return {
      series: String(labels),
      timeMs,
      value,
      histogram: histograms?.at(at),
      isPlain,
      count: field(Summary.Count, 1),
      sum: field(Summary.Sum, value),
      resets: field(Summary.Resets, 0),
      min: field(Summary.Min, value),
      max: field(Summary.Max, value),
      resolutionMs: field(Summary.ResolutionMs, 0),
      isAfterGap: !isPlain && at > 0 && !followsPrevious(timestamps, summaries as Float64Array, at),
    };
  });
}

type Points = ReturnType<typeof pointsOf>;
const sumOf = (values: Iterable<number>) => [...values].reduce((a, b) => a + b, 0);
const samplesOf = (points: Points) => sumOf(points.map(({ count }) => count));

function aggregatesOf(points: Points) {
  const increases = points.slice(1).map(({ value, resets, isPlain }, at) => {
    const previous = points[at]?.value as number;
    return isPlain && value < previous ? value : value - previous + resets;
  });
  const [sum, increase] = [sumOf(points.map(({ sum }) => sum)), sumOf(increases)].map((total) =>
    total.toPrecision(9),
  );
  const [min, max] = [Math.min(...points.map(({ min }) => min)), Math.max(...points.map(({ max }) => max))];
  return { samples: samplesOf(points), sum, increase, min, max };
}

for (const resolutionMs of [5 * minuteMs, hourMs]) {
  test(`at ${resolutionMs / minuteMs} minutes, aggregates and increases stay exact, and a counter keeps its values`, (context) => {
    const random = seededRandom(1);
    let total = 0;
    const counter = scraped(0, 120, (minute) => {
      total = (minute % 701 === 700 || minute === 3000 ? 0 : total) + random.below(1000) / 100;
      return total;
    });
    for (const series of [counter, scraped(0, 120, () => random.below(100) - 20)]) {
      const directory = temporaryDirectory(context);
      writeBlock(directory, resolutionMs, series);
      const [raw, { points }] = [pointsOf(series), imported(directory)];
      assert.deepEqual(aggregatesOf(points), aggregatesOf(raw));
      assert.ok(
        points.length < 1.05 * ((120 * hourMs) / resolutionMs) &&
          !points.some(({ isAfterGap }) => isAfterGap),
      );
      for (const { timeMs, value, min, max, resets } of points) {
        assert.ok(value >= min && value <= max);
        if (series !== counter) continue;
        const last = raw.findLast((sample) => sample.timeMs <= timeMs)?.value as number;
        assert.ok(Math.abs(value - last) < 1e-8 && resets >= 0, `${value} instead of ${last} at ${timeMs}`);
      }
    }
  });
}

test('each time comes from the finest block of its server', (context) => {
  const directory = temporaryDirectory(context);
  const [eu, us] = [{ cluster: 'eu' }, { cluster: 'us' }];
  writeBlock(directory, hourMs, scraped(0, 48), eu);
  writeBlock(directory, 5 * minuteMs, scraped(10, 48), eu);
  writeBlock(directory, 0, scraped(20, 22), eu);
  writeBlock(directory, 0, scraped(30, 48), eu);
  writeBlock(directory, hourMs, scraped(0, 48), us);
  const { points, warnings } = imported(directory);
  const hoursOf = (cluster: string) => {
    const own = points.filter(({ series }) => series.includes(`"${cluster}"`));
    const hours = [...Map.groupBy(own, ({ timeMs }) => Math.floor(timeMs / hourMs)).values()];
    assert.deepEqual(new Set(hours.map(samplesOf)), new Set([60]));
    return hours
      .map((hour) => ({ 0: 'r', 300000: 'm', 3600000: 'h' })[hour.at(-1)?.resolutionMs as 0])
      .join('');
  };
  assert.equal(hoursOf('eu'), `${'h'.repeat(10)}${'m'.repeat(10)}rr${'m'.repeat(8)}${'r'.repeat(18)}`);
  assert.equal(hoursOf('us'), 'h'.repeat(48));
  assert.match(
    warnings,
    /resolution of 5m between 2026-01-01T10:00:00Z and 2026-01-02T05:59:59Z.*\n.*of 1h /,
  );
  assert.equal(
    imported(directory, {
      selectors: ['{cluster="eu"}'],
      range: { minMs: startMs + 30 * hourMs, maxMs: Infinity },
    }).warnings,
    '',
  );
});

test("replicas and overlapping blocks fill each other's windows, and a gap in all stays one", (context) => {
  const directory = temporaryDirectory(context);
  writeBlock(directory, hourMs, scraped(0, 5.25), { replica: 'a' });
  writeBlock(directory, hourMs, scraped(2, 4), { replica: 'a' });
  const [before, after] = [scraped(3, 9), scraped(12, 14)];
  const [timestamps, values] = [
    Float64Array.of(...before.timestamps, ...after.timestamps),
    Float64Array.of(...before.values, ...after.values),
  ];
  writeBlock(directory, hourMs, { labels, timestamps, values }, { replica: 'b' });
  const { points } = imported(directory, { replicaLabels: ['replica'] });
  assert.deepEqual(aggregatesOf(points), aggregatesOf([...pointsOf(scraped(0, 9)), ...pointsOf(after)]));
  assert.deepEqual(
    points.filter(({ isAfterGap }) => isAfterGap).map(({ timeMs }) => timeMs),
    [startMs + 13 * hourMs - 1],
  );
});

test("a replica's finer block replaces only the series and the windows that it has", (context) => {
  const directory = temporaryDirectory(context);
  writeBlock(directory, 0, scraped(2, 4), { replica: 'a' });
  writeBlock(directory, 5 * minuteMs, scraped(1, 5), { replica: 'b' });
  writeBlock(directory, hourMs, scraped(0, 6), { replica: 'c' });
  const other = { ...scraped(2, 4), labels: Labels.fromRecord({ __name__: 'y' }) };
  writeBlock(directory, hourMs, other, { replica: 'c' });
  const { points } = imported(directory, { replicaLabels: ['replica'] });
  for (const whole of [scraped(0, 6), other]) {
    const own = points.filter(({ series }) => series === String(whole.labels));
    assert.deepEqual(aggregatesOf(own), aggregatesOf(pointsOf(whole)));
  }
  assert.ok(points.filter(({ isPlain }) => isPlain).length >= 120);
});

test('a counter histogram has its last value in each window, and a gauge histogram its average', (context) => {
  for (const [hint, counts] of [
    [CounterResetHint.Unknown, [59, 119]],
    [CounterResetHint.Gauge, [29.5, 89.5]],
  ] as const) {
    const directory = temporaryDirectory(context);
    const series = scraped(0, 2);
    const histograms = Array.from(
      series.values,
      (count) => new FloatHistogram({ count, zeroCount: count, counterResetHint: hint }),
    );
    writeBlock(directory, hourMs, { ...series, histograms: HistogramColumn.of(histograms) });
    const { points } = imported(directory);
    assert.deepEqual(
      points.map(({ histogram, count }) => [histogram?.count, count]),
      counts.map((count) => [count, 60]),
    );
  }
});
