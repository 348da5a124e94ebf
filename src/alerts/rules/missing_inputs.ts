/**
 * Finds the alerts that may depend on refused samples or skipped scrapes. If a query no longer returns such an alert, the
 * cause may be the missing samples, and not the end of the incident.
 */
import { type Clock, forEachPaced } from '../../lib/base/index.ts';
import {
  isStaleAt,
  Labels,
  Matcher,
  matchersCovering,
  matchesAll,
  metricNameOf,
} from '../../lib/model/index.ts';
import type { Alert } from './alert.ts';
import { readBytesMax, type StepInputs } from './step_inputs.ts';
import type { SeriesReader } from './types.ts';

interface RefusedSample {
  readonly labels: Labels;
  readonly timeMs: number;
  /** If set, the entry represents every series that has these labels and none of the `absentNames`. */
  readonly isPartial?: true;
  readonly absentNames?: readonly string[];
}

/** Whether the selector matches the refused series, or for a partial entry, any series that it can represent. */
export function mayMatch(
  selector: readonly Matcher[],
  { labels, isPartial, absentNames }: RefusedSample,
): boolean {
  const isKnown = ({ name }: Matcher): boolean =>
    labels.get(name) !== '' || absentNames?.includes(name) === true;
  return matchesAll(isPartial ? selector.filter(isKnown) : selector, labels);
}

export interface SkippedTargets {
  /** The values of these two labels in the targets' series. Undefined stands for any value. */
  readonly jobs?: readonly string[] | undefined;
  readonly instance?: string | undefined;
  /** A series whose newest sample is older had ended before the first skip. */
  readonly fromMs: number;
  /** A series that has a sample from this time on is complete again. */
  readonly completeMs: number;
}

export interface MissingInputs extends Pick<StepInputs, 'plannedReads'> {
  /** The expressions of the rules that record this metric. */
  readonly expressionsOf: (metric: string) => readonly string[];
  /** What the nodes report: the last refused sample of each series of these metrics, or of any, and the skipped scrapes. */
  readonly missingSamples: (
    metrics: readonly string[] | undefined,
  ) => Promise<{ readonly refused: readonly RefusedSample[]; readonly skipped: readonly SkippedTargets[] }>;
  readonly readSeries: SeriesReader;
}

interface Evaluation {
  readonly expr: string;
  /** The labels that the rule sets, which say nothing about its inputs. */
  readonly ownLabels: Labels;
  readonly timeMs: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/**
 * Each ending alert is compared with each skipped series, so their number must be limited. The first 1,000 series are kept
 * with all their labels. The next 1,000 entries have only `job` and `instance`, and any further ones only `job`.
 */
const skippedSeriesMax = 1_000;

const targetOf = (job = '', instance = ''): Labels => Labels.fromRecord({ job, instance });

/** The selectors of the expression, including those of the recording rules that it reads. */
async function selectorsOf(
  { expr, timeMs }: Evaluation,
  inputs: MissingInputs,
): Promise<(readonly Matcher[])[]> {
  const selectors: (readonly Matcher[])[] = [];
  const expressions = new Set([expr]);
  for (const one of expressions)
    for (const { matchers } of await inputs.plannedReads(one, timeMs)) {
      selectors.push(matchers);
      for (const input of inputs.expressionsOf(metricNameOf(matchers) ?? '')) expressions.add(input);
    }
  return selectors;
}

/** The last sample since `fromMs` of each series. Undefined if the read fails. */
function readNewest(
  matchers: readonly Matcher[],
  fromMs: number,
  { clock, signal }: Evaluation,
  { readSeries }: MissingInputs,
) {
  const read = readSeries(matchers, Math.floor(fromMs), Math.ceil(clock.nowMs()), signal, readBytesMax, true);
  return read.then(({ series }) => series).catch(() => undefined);
}

/** Omits series that now have a sample at or after the refused one, for example after a retry. */
async function stillMissing(
  refused: readonly RefusedSample[],
  evaluation: Evaluation,
  inputs: MissingInputs,
) {
  if (refused.length === 0) return refused;
  const fromMs = refused.reduce((min, { timeMs }) => Math.min(min, timeMs), evaluation.clock.nowMs());
  const matchers = matchersCovering(refused.map(({ labels }) => labels));
  const series = (await readNewest(matchers, fromMs - 1, evaluation, inputs)) ?? [];
  const newest = new Map(series.map(({ labels, timestamps }) => [labels.key(), timestamps.at(-1)]));
  return refused.filter(({ labels, timeMs }) => (newest.get(labels.key()) ?? -Infinity) < timeMs);
}

/** The series of the selector that lack recent samples. Each label set stands for all series that have its labels. */
async function skippedSeries(
  selector: readonly Matcher[],
  skipped: readonly SkippedTargets[],
  evaluation: Evaluation,
  inputs: MissingInputs,
): Promise<Labels[]> {
  const admits = (job: string): boolean => selector.every((one) => one.name !== 'job' || one.matches(job));
  const selected = skipped.filter(({ jobs }) => jobs === undefined || jobs.some(admits));
  if (selected.length === 0) return [];
  const matchers = selected.every(({ jobs }) => jobs !== undefined)
    ? [...selector, Matcher.oneOf('job', new Set(selected.flatMap(({ jobs = [] }) => jobs)))]
    : selector;
  const read = await readNewest(matchers, Math.min(...selected.map((one) => one.fromMs)), evaluation, inputs);
  // After a failed read, every skipped target counts as an input, so that no alert resolves by mistake.
  if (read === undefined)
    return selected.flatMap(({ jobs = [''], instance }) => jobs.map((job) => targetOf(job, instance)));
  const byInstance = Map.groupBy(selected, ({ instance }) => instance);
  const missing = new Map<string, Labels>();
  await forEachPaced(read, evaluation, (series) => {
    const newestMs = series.timestamps.at(-1);
    // A series that is stale has ended, whatever was skipped afterwards.
    if (newestMs === undefined || isStaleAt(series, series.timestamps.length - 1)) return;
    const [job, instance] = [series.labels.get('job'), series.labels.get('instance')];
    const lacks = (one: SkippedTargets): boolean =>
      one.jobs?.includes(job) !== false && newestMs >= one.fromMs && newestMs < one.completeMs;
    if (!byInstance.get(instance)?.some(lacks) && !byInstance.get(undefined)?.some(lacks)) return;
    const countsAlone = missing.size < skippedSeriesMax;
    const countsByInstance = missing.size < 2 * skippedSeriesMax;
    const labels = countsAlone ? series.labels : targetOf(job, countsByInstance ? instance : '');
    missing.set(labels.key(), labels);
  });
  return [...missing.values()];
}

/**
 * Returns the `ending` alerts that may depend on a refused or skipped series. The series must match one of the rule's
 * selectors, and agree with the alert in every label that both have. For example, a refused series with `pod="a"` delays an
 * alert with `pod="a"` or without `pod`, but not one with `pod="b"`.
 */
export async function withMissingInputs(
  ending: readonly Alert[],
  evaluation: Evaluation,
  inputs: MissingInputs,
): Promise<Alert[]> {
  const selectors = await selectorsOf(evaluation, inputs);
  if (selectors.length === 0) return [];
  const metrics = selectors.map(metricNameOf);
  const { refused, skipped } = await inputs.missingSamples(
    metrics.every((name) => name !== undefined) ? metrics : undefined,
  );
  const isSelected = (one: RefusedSample): boolean => selectors.some((matchers) => mayMatch(matchers, one));
  const { exact = [], partial = [] } = Object.groupBy(refused.filter(isSelected), ({ isPartial }) =>
    isPartial ? 'partial' : 'exact',
  );
  const missing = [...partial, ...(await stillMissing(exact, evaluation, inputs))].map(
    ({ labels }) => labels,
  );
  for (const selector of selectors)
    missing.push(...(await skippedSeries(selector, skipped, evaluation, inputs)));
  const kept: Alert[] = [];
  await forEachPaced(missing.length > 0 ? ending : [], evaluation, (alert) => {
    const pairs = [...alert.labels].filter(([name]) => evaluation.ownLabels.get(name) === '');
    const mayBeInput = (labels: Labels): boolean =>
      pairs.every(([name, value]) => labels.get(name) === value || labels.get(name) === '');
    if (missing.some(mayBeInput)) kept.push(alert);
  });
  return kept;
}
