import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type Points, Summary, summaryAt } from '../../../lib/model/index.ts';
import { downsample } from '../retention/downsample.ts';
import { openPage } from './page.ts';
import { PageBuilder } from './page_builder.ts';
import { TimesColumns } from './times_columns.ts';

function coarse(samples: readonly number[]): Points {
  const values = Float64Array.from(samples);
  return downsample({ times: values.map((_, i) => 7 + i * 60_000), values }, 300_000, Infinity);
}

function pageOf(points: Points): Uint8Array {
  const builder = new PageBuilder();
  builder.add(0, points, 0, points.times.length);
  return builder.finish();
}

function summariesOf(bytes: Uint8Array): Float64Array | undefined {
  const page = openPage(bytes);
  const values = new Float64Array(page.samples(0));
  page.values(0, values, 0);
  return page.summaries(0, page.times(0, new TimesColumns()), values);
}

test('summaries of any values come back exactly', async () => {
  const kinds = [
    fc.double(),
    fc.integer().map((n) => n / 100),
    fc.nat().map((n) => n * 4096),
    fc.maxSafeInteger(),
    fc.constantFrom(0, -0, 1, Number.NaN, Infinity, 0.1),
  ];
  const samples = fc.oneof(
    ...kinds.map((kind) => fc.array(kind, { minLength: 3, maxLength: 60, size: 'max' })),
  );
  const property = fc.property(samples, (values) => {
    const points = coarse(values);
    assert.deepEqual([...(summariesOf(pageOf(points)) ?? [])], [...(points.summaries ?? [])]);
  });
  await fc.assert(property, { seed: 1, numRuns: 500 });
});

test('a stored page of version 4 is read', () => {
  const hex = readFileSync(new URL('../testdata/page-v4.hex', import.meta.url), 'utf8');
  const summaries = summariesOf(Buffer.from(hex.trim(), 'hex'));
  // The page summarizes the samples 1.5, 2.5, 4, 0.25, 1, 3 and 3.5, which are a minute apart.
  const rows = [0, 1, 2].map((point) =>
    Object.values(Summary).map((field) => summaryAt(summaries, point, field)),
  );
  assert.deepEqual(rows, [
    [0, 0, 0, 0, 0, 0, 0],
    [4, 240_000, 300_000, 7.75, 0.25, 4, 4],
    [2, 120_000, 300_000, 6.5, 3, 3.5, 0],
  ]);
});
