/** Compares expected with actual alerts and samples. Each function returns the description of a mismatch, if any. */

import type { Alert } from '../../alerts/rules/index.ts';
import { formatFloat, Labels, quoteGo } from '../../lib/model/index.ts';
import { sameHistogram } from './same_histogram.ts';
import type { AlertCase, ExpectedAlert, Sample } from './test_file.ts';

function describe(expected: readonly string[], got: readonly string[], asDiff: boolean): string {
  const lines = (prefix: string, items: readonly string[]): string =>
    items.map((item) => `\n        ${prefix} ${item}`).join('');
  const without = (items: readonly string[], others: readonly string[]) =>
    items.filter((item) => !others.includes(item));
  const diff = asDiff ? lines('-', without(expected, got)) + lines('+', without(got, expected)) : '';
  return (
    diff ||
    lines('exp:', expected.length > 0 ? expected : ['nothing']) +
      lines('got:', got.length > 0 ? got : ['nothing'])
  );
}

function alertText({ labels, annotations }: ExpectedAlert): string {
  // Unlike a label, an annotation with an empty value exists.
  const pairs = Object.entries(annotations).map(([name, value]) => `${name}=${quoteGo(value)}`);
  return `Labels:${Labels.fromRecord(labels)} Annotations:{${pairs.sort().join(', ')}}`;
}

export function alertMismatch(
  { alertname, alerts }: AlertCase,
  firing: readonly Alert[],
  asDiff: boolean,
): string | undefined {
  const expected = alerts
    .map(({ labels, annotations }) => alertText({ labels: { ...labels, alertname }, annotations }))
    .sort();
  const got = firing
    .map(({ labels, annotations }) => alertText({ labels: labels.toRecord(), annotations }))
    .sort();
  return expected.join('\n') === got.join('\n') ? undefined : describe(expected, got, asDiff);
}

const isEqual = (a: number, b: number): boolean => a === b || Object.is(a, b);

/** Whether there is no other float between the two. */
function isAdjacent(a: number, b: number): boolean {
  const [x = 0n, y = 0n] = new BigInt64Array(Float64Array.of(a, b).buffer);
  return x - y === 1n || y - x === 1n;
}

function sameSample(a: Sample, b: Sample | undefined, fuzzy: boolean): boolean {
  if (b === undefined || a.labels.compare(b.labels) !== 0) return false;
  if (a.histogram && b.histogram) return sameHistogram(a.histogram, b.histogram, false, isEqual);
  return (
    a.histogram === b.histogram && (isEqual(a.value, b.value) || (fuzzy && isAdjacent(a.value, b.value)))
  );
}

export function sampleMismatch(
  expectedSamples: readonly Sample[],
  gotSamples: readonly Sample[],
  options: { readonly fuzzy: boolean; readonly asDiff: boolean },
): string | undefined {
  const sorted = (samples: readonly Sample[]) => samples.toSorted((a, b) => a.labels.compare(b.labels));
  const expected = sorted(expectedSamples);
  const got = sorted(gotSamples);
  if (
    expected.length === got.length &&
    expected.every((sample, i) => sameSample(sample, got[i], options.fuzzy))
  )
    return undefined;
  const text = ({ labels, value, histogram }: Sample): string =>
    `${labels} ${histogram ?? formatFloat(value)}`;
  return describe(expected.map(text), got.map(text), options.asDiff);
}
