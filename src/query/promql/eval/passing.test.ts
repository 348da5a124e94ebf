import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { systemClock } from '../../../lib/base/index.ts';
import { Labels, type SeriesColumns } from '../../../lib/model/index.ts';
import { ExecutionError } from '../../../lib/promql/index.ts';
import { Engine } from '../engine.ts';
import { GivenStorage } from '../testing/storage.ts';

const limits = { samplesMax: 1e6, timeoutMs: 60_000, lookbackMs: 90_000 };
const engine = new Engine({ limits, clock: systemClock });
const steps = 6;
const range = { startMs: 0, endMs: (steps - 1) * 60_000, stepMs: 60_000, instant: false };

const expressions = [
  'm',
  'last_over_time(m[2m])',
  'rate(m[3m])',
  'max_over_time(rate(m[3m])[3m:1m])',
  'm * 3',
  '2 - m',
  'm > 4',
  '4 < bool m',
  'rate(m[3m]) * 2 ',
  'm / on (i) n',
  'm - ignoring (g, x) n',
  'm > on (i, g) n',
  'm * on (g) group_left (x) n',
  'm * on (g, i) group_left (x) n',
  'm == bool on (i) group_left () n',
  'n * on (g) group_right (x) m',
  'rate(m[3m]) * on (i) group_left (x) max by (i, x) (n)',
  'm ^ ignoring (x, g) group_left (x) n',
  'last_over_time(m[2m]) > ignoring (x) n',
  'n + ignoring (m) m',
  'm and n',
  'm and on (g) n',
  'm unless on (i) n > 4',
  'rate(m[3m]) and ignoring (x, i) n',
  'rate(m[3m]) unless ignoring (x, g) n',
  'last_over_time(m[2m]) unless nothing',
];

const value = fc.oneof(fc.integer({ min: 0, max: 9 }), fc.constantFrom(Number.NaN, -0, 0.5));
const samples = fc.array(fc.option(value, { freq: 6 }), { minLength: steps, maxLength: steps });
const rarely = (text: string): fc.Arbitrary<string> =>
  fc.integer({ min: 0, max: 40 }).map((one) => (one === 17 ? text : ''));
const many = fc.record({
  name: fc.constant('m'),
  labels: fc.record({
    i: fc.constantFrom('1', '2', '3', '4'),
    g: fc.constantFrom('a', 'b', 'c'),
    x: rarely('y'),
    __type__: rarely('counter'),
  }),
  samples,
});
const one = fc.record({
  name: fc.constant('n'),
  labels: fc.record({
    i: fc.constantFrom('1', '2', '3', '4'),
    g: fc.constantFrom('a', 'b', 'c'),
    x: fc.constantFrom('', 'y', 'z'),
    __type__: rarely('counter'),
  }),
  samples,
});
const different = {
  selector: ({ labels }: { labels: object }) => JSON.stringify(labels),
};
const data = fc
  .tuple(
    fc.uniqueArray(many, { ...different, maxLength: 5 }),
    fc.uniqueArray(one, { ...different, maxLength: 3 }),
  )
  .map((both) => both.flat());

function columns({
  name,
  labels,
  samples,
}: {
  name: string;
  labels: Record<string, string>;
  samples: (number | null)[];
}): SeriesColumns {
  const at = samples.flatMap((sample, i) => (sample === null ? [] : [i]));
  return {
    labels: Labels.fromRecord({ ...labels, __name__: name }),
    timestamps: Float64Array.from(at, (i) => i * 60_000 - 5_000),
    values: Float64Array.from(at, (i) => samples[i] as number),
  };
}

async function response(query: string, storage: GivenStorage): Promise<readonly string[] | string> {
  try {
    const { value } = await engine.evaluate(query, range, { storage }, new AbortController().signal);
    assert.ok(value.type === 'matrix');
    return value.series.map((one) => `${one.labels} ${one.timestamps} ${one.values}`).sort();
  } catch (error) {
    if (error instanceof ExecutionError) return error.message;
    throw error;
  }
}

test('a comparison keeps the metric name of its operand', async () => {
  const series = ['m', 'n'].map((name, i) => columns({ name, labels: { i: '1' }, samples: [9 - i] }));
  const query = 'last_over_time(m[1m]) > last_over_time(n[1m])';
  const atStart = { ...range, endMs: 0, instant: true };
  const storage = new GivenStorage(series);
  const { value } = await engine.evaluate(query, atStart, { storage }, new AbortController().signal);
  assert.ok(value.type === 'vector');
  assert.deepEqual(value.labels.map(String), ['m{i="1"}']);
});

// Groups of one series each, and groups of several.
const groupings = ['by (__name__, __type__, i, g, x)', 'by (x)', 'without (i)'];

test('property: an aggregation gives the same result for a streamed operand as for a whole one', async () => {
  await fc.assert(
    fc.property(
      data,
      fc.constantFrom(...expressions),
      fc.constantFrom(...groupings),
      async (list, expression, grouping) => {
        const storage = new GivenStorage(list.map(columns));
        // The operand of `or` is computed as a whole.
        assert.deepEqual(
          await response(`max ${grouping} (${expression})`, storage),
          await response(`max ${grouping} ((${expression}) or nothing)`, storage),
          expression,
        );
      },
    ),
    { numRuns: 900 },
  );
});
