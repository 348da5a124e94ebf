import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ByteReader, ByteWriter } from '../../lib/base/index.ts';
import {
  compactInPlace,
  FloatHistogram,
  HistogramColumn,
  Labels,
  PackedHistograms,
} from '../../lib/model/index.ts';
import { addBySlice, type Digests } from './digest.ts';
import { HistogramSamples } from './memory/histogram_samples.ts';
import { versionAt } from './page/layout.ts';
import { openPage } from './page/page.ts';
import { PageBuilder } from './page/page_builder.ts';
import { fuzzHistograms } from './testing/histogram_fuzz.ts';
import { assertSamples, exactText, histogramSeries, type Samples } from './testing/histogram_series.ts';
import { encodeSamples, noSamples } from './wal/record.ts';
import { RecordReader } from './wal/record_reader.ts';

const timesOf = (length: number): Float64Array =>
  Float64Array.from({ length }, (_, i) => i * 15_000 + (i % 3));

/** Checks random series, each with a range of it that is not empty. */
async function check(
  lengthMax: number,
  numRuns: number,
  run: (samples: Samples, from: number, to: number) => void,
): Promise<void> {
  const number = fc.noBias(fc.nat());
  const property = fc.property(number, number, number, number, (seed, size, a, b) => {
    const length = 1 + (size % lengthMax);
    const from = a % length;
    run(histogramSeries(seed, length), from, from + 1 + (b % (length - from)));
  });
  await fc.assert(property, { numRuns, endOnFailure: true });
}

function pageOf(histograms: HistogramColumn | undefined, length: number): Uint8Array {
  const builder = new PageBuilder();
  builder.add(0, { times: timesOf(length), values: new Float64Array(length), histograms }, 0, length);
  return builder.finish();
}

function histogramsOfRecord(bytes: Uint8Array): string[] | undefined {
  const record = new RecordReader().read(bytes);
  assert.ok(record.kind === 'samples');
  return record.columns.histograms?.toArray().map(exactText);
}

test('a WAL record returns every field of its histograms, in both formats', async () =>
  await check(60, 30, (samples, from, to) => {
    const count = to - from;
    const histograms = PackedHistograms.of(samples).slice(from, to);
    const columns = {
      ids: new Uint32Array(count).fill(1),
      times: timesOf(count),
      values: new Float64Array(count),
    };
    const out = new ByteWriter();
    encodeSamples(out, { ...noSamples, ...columns, count, histograms });
    assert.deepEqual(histogramsOfRecord(out.finish()), samples.slice(from, to).map(exactText));
  }));

test('a page returns any range of its histograms, with or without buckets', async () =>
  await check(1200, 6, (samples, from, to) => {
    const page = openPage(pageOf(HistogramColumn.of(samples), samples.length));
    for (const skipsBuckets of [false, true])
      assertSamples(
        page.histograms(0, { from, to, skipsBuckets })?.slice(from, to),
        samples.slice(from, to),
        skipsBuckets,
      );
  }));

test('the head returns any range of its histograms, across a snapshot and a flush', async () =>
  await check(200, 30, (samples, from, to) => {
    const [packed, times] = [PackedHistograms.of(samples), timesOf(samples.length)];
    let head: HistogramSamples | undefined;
    for (let i = 0; i < samples.length; i++) {
      if (!packed.has(i)) continue;
      head ??= new HistogramSamples(from);
      head.append(times[i] as number, packed, i);
      if (i >= from && i % 37 === 0) assert.ok(head.dropBefore(times[from] as number));
      if (i % 45 !== 0) continue;
      const snapshot = new ByteWriter();
      head.write(snapshot);
      head = HistogramSamples.read(new ByteReader(snapshot.finish()), to);
    }
    const read = [false, true].map((skipsBuckets) =>
      head?.read(times.subarray(from), to - from, { skipsBuckets }),
    );
    // A result must outlive the bytes that it was read from.
    head?.dropBefore(times[to - 1] as number);
    for (const [k, column] of read.entries()) assertSamples(column, samples.slice(from, to), k === 1);
  }));

test('equal histograms give equal digests and pages, whether they come from the head or from a page', async () =>
  await check(200, 20, (samples) => {
    const { length: count } = samples;
    const [given, packed, times] = [
      HistogramColumn.of(samples),
      PackedHistograms.of(samples),
      timesOf(count),
    ];
    const head = new HistogramSamples(count);
    for (let i = 0; i < count; i++) if (packed.has(i)) head.append(times[i] as number, packed, i);
    const present = pageOf(given, count);
    const digestsOf = (histograms: HistogramColumn | undefined): Digests => {
      const digests: Digests = new Map();
      addBySlice(digests, {
        labels: Labels.fromRecord({ a: 'b' }),
        times,
        values: new Float64Array(count),
        histograms,
        count,
      });
      return digests;
    };
    for (const read of [openPage(present).histograms(0), head.read(times, count)]) {
      assert.deepEqual(digestsOf(read), digestsOf(given));
      assert.deepEqual(pageOf(read, count), present);
    }
  }));

test('a histogram whose spans contradict its buckets leaves its page readable', () => {
  const positiveBuckets = Float64Array.of(1, 2);
  const odd = new FloatHistogram({ positiveSpans: [{ offset: 1, length: 5 }], positiveBuckets });
  const kept = new FloatHistogram({ positiveSpans: [{ offset: 1, length: 2 }], positiveBuckets });
  assertSamples(openPage(pageOf(HistogramColumn.of([odd, kept]), 2)).histograms(0), [kept, kept]);
});

test('looking for a reset ends even if the zero threshold is NaN', () => {
  const odd = new FloatHistogram({ zeroThreshold: Number.NaN });
  assertSamples(openPage(pageOf(HistogramColumn.of([odd, odd]), 2)).histograms(0), [odd, odd]);
});

test('a scraped histogram loses exactly its empty buckets', async () =>
  await check(40, 20, (samples) => {
    for (const one of samples)
      if (one?.isStale === false) assert.equal(exactText(one.compact()), exactText(compactInPlace(one)));
  }));

test('the histograms of a record, a page and a head snapshot of release 0.6.0, and of a page of 0.5.0, stay readable', () => {
  const file = readFileSync(new URL('testdata/histograms-0.6.json', import.meta.url), 'utf8');
  const stored = JSON.parse(file) as Record<'record' | 'page' | 'head', string> & { samples: string[] };
  const count = stored.samples.length;
  const record = PackedHistograms.read(new ByteReader(Buffer.from(stored.record, 'base64')), count);
  const page = openPage(Buffer.from(stored.page, 'base64')).histograms(0);
  const head = HistogramSamples.read(new ByteReader(Buffer.from(stored.head, 'base64')), 0).read(
    timesOf(count),
    count,
  );
  const oldPage = Buffer.from(
    readFileSync(new URL('testdata/page-0.5.base64', import.meta.url), 'utf8'),
    'base64',
  );
  assert.equal(oldPage[versionAt], 2);
  const whole = openPage(oldPage).histograms(0);
  assert.deepEqual(pageOf(whole, count), pageOf(page, count));
  for (const read of [record, page, head, whole])
    assert.deepEqual(
      read?.toArray().map((one) => one?.toNotation() ?? 'float'),
      stored.samples,
    );
});

test('damaged histograms decode or are refused as malformed', async () => {
  await fc.assert(
    fc.property(fc.nat(), (seed) => fuzzHistograms(seed, 30) > 0),
    { numRuns: 10, endOnFailure: true },
  );
});
