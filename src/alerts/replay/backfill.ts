/** Computes the recording rule results that are missing in storage. The client stores them and requests more. */

import { decodeSeries, encodeSeriesInSteps } from '../../formats/series/index.ts';
import { ByteReader, ByteWriter, CodedError, inSlices } from '../../lib/base/index.ts';
import {
  isStaleAt,
  maySelect,
  pickPoints,
  pointsOf,
  type SeriesColumns,
  Summary,
  seriesOfPoints,
  seriesWithin,
  summaryAt,
} from '../../lib/model/index.ts';
import { recordedLabels } from '../rules/index.ts';
import type { Evaluations, Outcome } from './evaluations.ts';
import { mayRead, outputMatchers, type ReplayedRule } from './replayed_rules.ts';
import { RecordedSeries } from './step_vectors.ts';

/** A part ends at either limit. */
const partMax = { bytes: 16 << 20, durationMs: 10_000 };
const dayMs = 86_400_000;

export interface BackfillPlan {
  /** The rule names in dependency order. */
  readonly rules: readonly string[];
  /** For each rule, the labels of all its results, and whether it is the last of the rules that write its metric. */
  readonly outputs: readonly { readonly labels: readonly string[]; readonly isLast: boolean }[];
  /** Rules that read their own results, or those of such a rule. */
  readonly circular: readonly string[];
  /** Absent if there are none. */
  readonly warnings?: readonly string[];
}

interface BackfillPart extends Outcome {
  /** Results that were left out because storage has a sample for their interval. */
  readonly present: number;
  /** Every step in a `rule_steps` gap of the rule has a result. */
  readonly fillsGaps: boolean;
  readonly warnings: readonly string[];
  readonly series: readonly SeriesColumns[];
}

function inDependencyOrder(all: readonly ReplayedRule[]): ReplayedRule[] {
  const recording = all.filter(({ config }) => config.record !== '');
  const inputs = new Map(
    recording.map((rule) => [
      rule,
      recording.filter((input) => rule.selectors.some((matchers) => mayRead(matchers, input))),
    ]),
  );
  const ordered = new Set<ReplayedRule>();
  for (let before = -1; before < ordered.size;) {
    before = ordered.size;
    for (const [rule, read] of inputs) if (read.every((input) => ordered.has(input))) ordered.add(rule);
  }
  return [...ordered];
}

export function backfillPlan(all: readonly ReplayedRule[], { warnings, deps }: Evaluations): BackfillPlan {
  const ordered = inDependencyOrder(all);
  const names = (rules: readonly ReplayedRule[]): string[] =>
    rules.flatMap(({ config }) => config.record || []);
  const running = deps.groups.flatMap((group) => group.rules.map((rule) => recordedLabels(group, rule)));
  const waiting = Map.groupBy(
    [...running, ...all.map(({ output }) => output)],
    ({ metricName }) => metricName,
  );
  const outputs = ordered.map(({ output }) => {
    const others = waiting.get(output.metricName)?.filter((labels) => !labels.equals(output)) ?? [];
    waiting.set(output.metricName, others);
    return { labels: Array.from(output, (pair) => pair.join('=')), isLast: others.length === 0 };
  });
  return {
    rules: names(ordered),
    outputs,
    circular: names(all.filter((rule) => !ordered.includes(rule))),
    ...(warnings.size > 0 && { warnings: [...warnings] }),
  };
}

export async function backfillPart(
  all: readonly ReplayedRule[],
  evaluations: Evaluations,
): Promise<Uint8Array<ArrayBuffer>> {
  const {
    spec,
    deps: { clock, queries },
    pace,
  } = evaluations;
  const rule = inDependencyOrder(all)[spec.rule ?? 0];
  if (rule === undefined) throw new CodedError('bad_data', `the plan has no rule ${spec.rule}`);
  const {
    queryOffsetMs,
    schedule: { intervalMs },
  } = rule;
  // The range refers to evaluation times, so the query offset excludes data that is still arriving.
  const [startMs, endMs] = [spec.startMs - queryOffsetMs, spec.endMs - queryOffsetMs];
  const recorded = new RecordedSeries();
  // Evaluate the preceding step to find the series that go stale at this part's first step.
  await evaluations.record(rule, recorded, { startMs: startMs - intervalMs, endMs: startMs - 1 });
  const [bytesMax, untilMs] = [recorded.bytes + partMax.bytes, clock.monotonicMs() + partMax.durationMs];
  const gaps = queries.knownGaps.filter(
    (gap) => gap.cause === 'rule_steps' && maySelect(gap, outputMatchers(rule)),
  );
  let fillsGaps = true;
  const outcome = await evaluations.record(rule, recorded, {
    startMs,
    endMs,
    isEnough: () => recorded.bytes > bytesMax,
    isLate: () => clock.monotonicMs() > untilMs,
    onEmpty: (timeMs) => {
      fillsGaps &&= gaps.every(({ fromMs, toMs }) => timeMs < fromMs || timeMs > toMs);
    },
  });
  const stored = await storedResults(rule, startMs - intervalMs, outcome.nextMs - queryOffsetMs, evaluations);
  const series: SeriesColumns[] = [];
  let present = 0;
  for (const whole of recorded.finish()) {
    const computed = seriesWithin(whole, startMs, endMs);
    const missing = inGaps(computed, stored.get(computed.labels.key()), intervalMs);
    present += computed.timestamps.length - missing.timestamps.length;
    if (missing.timestamps.length > 0) series.push(missing);
    if (pace.due) await pace.pause();
  }
  const writer = new ByteWriter();
  writer.text(JSON.stringify({ ...outcome, present, fillsGaps, warnings: [...evaluations.warnings] }));
  writer.block(await inSlices(encodeSeriesInSteps(series), pace));
  return new Uint8Array(writer.finish());
}

export function decodeBackfillPart(bytes: Uint8Array): BackfillPart {
  const reader = new ByteReader(bytes);
  return { ...JSON.parse(reader.text()), series: decodeSeries(new Uint8Array(reader.block())) };
}

async function storedResults(
  rule: ReplayedRule,
  fromMs: number,
  toMs: number,
  { spec, deps }: Evaluations,
): Promise<Map<string, SeriesColumns>> {
  const scope = rule.group.confinement?.writes;
  const read = async (untilMs: number): Promise<readonly SeriesColumns[]> => {
    const request = { matchers: outputMatchers(rule), fromMs, toMs: untilMs, stepMs: 0 };
    const { series, isIncomplete } = await deps.queries.select(request, spec.limits, deps.signal, scope);
    if (isIncomplete)
      throw new CodedError('unavailable', `some stored results of ${rule.config.record} cannot be read now`);
    return series;
  };
  let series = await read(toMs);
  // A downsampled point summarizes earlier samples of its day, so points after the range may cover it.
  if (series.some(({ summaries }) => summaries)) series = await read(toMs + dayMs);
  return new Map(series.map((one) => [one.labels.key(), one]));
}

/**
 * The computed samples that have no stored one within an interval. The live rule may have run at other times than the backfill
 * does, and samples between its own would double `count_over_time` and `sum_over_time`.
 */
function inGaps(
  computed: SeriesColumns,
  stored: SeriesColumns | undefined,
  intervalMs: number,
): SeriesColumns {
  if (stored === undefined) return computed;
  const timeAt = (at: number): number => stored.timestamps[at] ?? Number.POSITIVE_INFINITY;
  const beginOf = (at: number): number => timeAt(at) - summaryAt(stored.summaries, at, Summary.SpanMs);
  const kept: number[] = [];
  let first = 0;
  for (const [i, timeMs] of computed.timestamps.entries()) {
    while (timeAt(first) <= timeMs - intervalMs) first++;
    let isCovered = false;
    // A stored staleness marker starts a gap, so it covers only its own timestamp and computed markers.
    for (let at = first; !isCovered && beginOf(at) < timeMs + intervalMs; at++)
      isCovered = timeAt(at) === timeMs || !isStaleAt(stored, at) || isStaleAt(computed, i);
    if (!isCovered) kept.push(i);
  }
  return seriesOfPoints(computed.labels, pickPoints(pointsOf(computed), kept));
}
