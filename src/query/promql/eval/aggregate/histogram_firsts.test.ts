import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { systemClock } from '../../../../lib/base/index.ts';
import { FloatHistogram, HistogramColumn, Labels, type SeriesColumns } from '../../../../lib/model/index.ts';
import { plus, rowOf } from '../../../../lib/model/testing/histogram_objects.ts';
import { Engine } from '../../engine.ts';
import { GivenStorage } from '../../testing/storage.ts';

const engine = new Engine({
  limits: { samplesMax: 1e6, timeoutMs: 60_000, lookbackMs: 300_000 },
  clock: systemClock,
});

type Sample = number | FloatHistogram;

const custom = (bound: number): FloatHistogram =>
  new FloatHistogram({ schema: -53, count: 1, sum: 1, customValues: Float64Array.of(bound) });
const samples: readonly Sample[] = [1, new FloatHistogram({ count: 1, sum: 1 }), custom(1), custom(2)];

/** What the rule of Prometheus' engine comes to: one series after the other, as their labels follow each other. */
function saidInOrder(list: readonly { readonly name: string; readonly sample: Sample }[]): string[] {
  const said = new Set<string>();
  const [begin] = list;
  let running = typeof begin?.sample === 'number' ? undefined : begin?.sample;
  let isIncompatible = false;
  let hasFloat = typeof begin?.sample === 'number';
  let hasHistogram = running !== undefined;
  for (const { name, sample } of list.slice(1)) {
    if (isIncompatible) break;
    if (typeof sample === 'number') {
      hasFloat = true;
      continue;
    }
    hasHistogram = true;
    if (running === undefined) continue;
    if (running.usesCustomBuckets !== sample.usesCustomBuckets) {
      isIncompatible = true;
      said.add(`exponential and custom buckets schemas for metric name "${name}"`);
    } else {
      if (!rowOf(running).hasSameBounds(rowOf(sample))) said.add('mismatched custom buckets');
      running = plus(running, sample);
    }
  }
  if (hasFloat && hasHistogram) said.add('mix of histograms and floats');
  return [...said];
}

test('mixed input gives the same annotations as adding the series in label order', async () => {
  const given = fc.array(
    fc.record({ name: fc.constantFrom('x', 'y'), sample: fc.constantFrom(...samples) }),
    { minLength: 1, maxLength: 6 },
  );
  await fc.assert(
    fc.property(given, fc.constantFrom('sum', 'avg'), async (unordered, op) => {
      const list = unordered.toSorted((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
      const columns = list.map(
        ({ name, sample }, i): SeriesColumns => ({
          labels: Labels.fromRecord({ __name__: name, i: String(i) }),
          timestamps: Float64Array.of(0),
          values: Float64Array.of(typeof sample === 'number' ? sample : 0),
          ...(typeof sample === 'number' ? {} : { histograms: HistogramColumn.of([sample]) }),
        }),
      );
      const { warnings, infos } = await engine.evaluate(
        `${op}({i=~".+"})`,
        { startMs: 0, endMs: 0, stepMs: 1, instant: true },
        { storage: new GivenStorage(columns) },
        new AbortController().signal,
      );
      const said = [...warnings, ...infos];
      const expected = saidInOrder(list);
      assert.equal(said.length, expected.length, said.join('; '));
      for (const part of expected)
        assert.ok(
          said.some((text) => text.includes(part)),
          `${part}: ${said.join('; ')}`,
        );
    }),
    { numRuns: 500 },
  );
});

test('a short-lived float series counts at its own steps only', async () => {
  const stepMs = 600_000;
  const at = (i: string, step: number, sample: Sample): SeriesColumns => ({
    labels: Labels.fromRecord({ __name__: 'x', i }),
    timestamps: Float64Array.of(step * stepMs),
    values: Float64Array.of(1),
    ...(typeof sample === 'number' ? {} : { histograms: HistogramColumn.of([sample]) }),
  });
  for (const floatStep of [0, 20, 21]) {
    const { warnings, infos } = await engine.evaluate(
      'sum(x)',
      { startMs: 0, endMs: 30 * stepMs, stepMs, instant: false },
      { storage: new GivenStorage([at('0', floatStep, 1), at('1', 20, custom(1)), at('2', 20, custom(2))]) },
      new AbortController().signal,
    );
    const said = [...warnings, ...infos];
    assert.equal(said.length, 1, said.join('; '));
    assert.match(
      said[0] ?? '',
      floatStep === 20 ? /mix of histograms and floats/ : /mismatched custom buckets/,
    );
  }
});
