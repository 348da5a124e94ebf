/**
 * Partial aggregates: a node's result for the series that it stores, merged by the coordinator. Both use the engine's
 * AggregateState; this file adds the time range and the annotations.
 */
import { inSlices } from '../../../lib/base/index.ts';
import { type Labels, LabelsIndex, sortByLabels } from '../../../lib/model/index.ts';
import {
  type AggregateExpr,
  type Expr,
  type Fragment,
  lineAndColumn,
  unwrapParens,
} from '../../../lib/promql/index.ts';
import { decodeSide } from '../codec/side.ts';
import type { Engine, EvaluationOptions } from '../engine.ts';
import type { AggregateState, Pacing } from '../eval/aggregate/aggregate_state.ts';
import { Annotations } from '../eval/annotations.ts';
import { lastPairNotes, type PairNote } from '../eval/pair_notes.ts';
import type { Sources } from '../eval/prefetch.ts';
import { joinStats } from '../eval/sample_counts.ts';
import type { QueryRange, RemoteResult, SampleStats, Storage } from '../types.ts';
import { refusingStorage } from '../wrapped_storage.ts';
import { type Join, joinedStorage, mapJoins, sideLeaf, sideSource } from './broadcast.ts';
import { hasOnlyMetadata, splitDefault } from './default_value.ts';
import { checkDependency, reportingStorage } from './dependency.ts';
import { everySeries, seriesOfEvery } from './every_series.ts';
import { perSeriesRefusal } from './pushable.ts';

export interface PartialAggregate {
  readonly startMs: number;
  readonly stepMs: number;
  readonly state: AggregateState;
  /** With positions in the fragment's text. */
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
  readonly pairNotes: readonly PairNote[];
  /** The samples read and held for it. */
  readonly samples: SampleStats;
  /** The combinations of values that `reportedLabels` have among the series read. There may be duplicates. */
  readonly combinations: readonly Labels[];
}

interface PartialOptions extends EvaluationOptions {
  /** The encoded sides of the fragment's joins. */
  readonly sides?: readonly Uint8Array[];
  /** See dependency.ts. */
  readonly reportedLabels?: readonly string[];
  /** Set for exactly one of the evaluations of a fragment; see default_value.ts. */
  readonly addsDefault?: boolean;
}

export const parseFragment = (engine: Engine, fragmentText: string): Expr =>
  unwrapParens(engine.parse(positionedText(fragmentText)));

/** Evaluates a fragment over the series of `storage`. Rejects with a QueryError as Engine.evaluate does. */
export async function evaluatePartial(
  engine: Engine,
  fragmentText: string,
  range: QueryRange & Partial<Pick<Fragment, 'histogramUse' | 'keepsTypeLabels'>>,
  storage: Storage,
  signal: AbortSignal,
  { sides = [], reportedLabels = [], addsDefault = false, ...options }: PartialOptions = {},
): Promise<PartialAggregate> {
  const text = positionedText(fragmentText);
  const parsed = parseFragment(engine, fragmentText);
  const whole = parsed.kind === 'aggregate' ? parsed : everySeries(parsed);
  const found = reportedLabels.length === 0 ? undefined : new LabelsIndex();
  const read = found === undefined ? storage : reportingStorage(storage, reportedLabels, found);
  const { expr, sources } =
    sides.length === 0 ? withinShards(whole, read) : withSides(whole, sides, range, read);
  const positioned = { ...options, text, fragment: range };
  const { grid, ...partial } = await engine.evaluatePartial(expr, range, sources, signal, positioned);
  const constant = addsDefault ? splitDefault(whole)?.constant : undefined;
  if (constant !== undefined) {
    const { state } = await engine.evaluatePartial(constant, range, sources, signal, positioned);
    await inSlices(partial.state.merging(state), engine.budgetFor(signal, options.limits).pace);
  }
  return { startMs: grid.startMs, stepMs: grid.stepMs, ...partial, combinations: found?.keys ?? [] };
}

function withinShards(whole: AggregateExpr, storage: Storage): { expr: AggregateExpr; sources: Sources } {
  const stored = splitDefault(whole)?.stored;
  if (stored !== undefined)
    return { expr: stored, sources: { storage: refusingStorage(storage, hasOnlyMetadata) } };
  if (perSeriesRefusal(whole.expr, () => true) === undefined) return { expr: whole, sources: { storage } };
  // Series without an instance are placed by all their labels, so the groups of nested.ts would span shards.
  return { expr: whole, sources: { storage: refusingStorage(storage, (labels) => !labels.has('instance')) } };
}

function withSides(
  whole: AggregateExpr,
  encoded: readonly Uint8Array[],
  range: QueryRange,
  storage: Storage,
): { expr: AggregateExpr; sources: Sources } {
  const joins: Join[] = [];
  const expr = mapJoins(whole, (join, _many, withSide) =>
    withSide(sideLeaf(joins.push(join) - 1, join.side, range)),
  );
  if (joins.length !== encoded.length)
    throw new RangeError(`${encoded.length} sides for ${joins.length} joins`);
  const sides = encoded.map((bytes) => decodeSide(bytes, range));
  return { expr, sources: { storage: joinedStorage(storage, joins, sides), remote: sideSource(sides) } };
}

/** Adds what the coordinator read for a broadcast side. */
export function withSideStats(partial: PartialAggregate, side: SampleStats): PartialAggregate {
  const { peakSamples, peakShared } = side.peakSamples > partial.samples.peakSamples ? side : partial.samples;
  return { ...partial, samples: { ...joinStats(partial.samples, side), peakSamples, peakShared } };
}

/** Merges two partial aggregates of one fragment, consuming their states. Rejects with what `pacing` throws. */
export async function mergePartials(
  a: PartialAggregate,
  b: PartialAggregate,
  pacing: Pacing,
): Promise<PartialAggregate> {
  for (const _ of a.state.merging(b.state)) if (pacing.due) await pacing.pause();
  return {
    ...a,
    warnings: [...new Set([...a.warnings, ...b.warnings])],
    infos: [...new Set([...a.infos, ...b.infos])],
    pairNotes: lastPairNotes([...a.pairNotes, ...b.pairNotes]),
    samples: joinStats(a.samples, b.samples),
    combinations: a.combinations.concat(b.combinations),
  };
}

/**
 * The aggregation's result, with groups in label order so that it does not depend on placement. Annotation positions
 * refer to `query`, the text that the fragment was cut from. Call only once. Rejects with SeriesApartError if the
 * fragment's dependency does not hold.
 */
export async function finishPartial(
  partial: PartialAggregate,
  fragment: Fragment,
  pacing: Pacing,
  query?: string,
): Promise<RemoteResult> {
  const { startMs, stepMs, state } = partial;
  if (fragment.dependency !== undefined)
    await inSlices(checkDependency(fragment.dependency, partial.combinations), pacing);
  const annotations = new Annotations(query);
  const ofPairs = new Annotations(positionedText(fragment.text));
  ofPairs.ofPairs(partial.pairNotes);
  for (const { warnings, infos } of [partial, ofPairs])
    annotations.merge(inQuery(warnings, fragment, query), inQuery(infos, fragment, query));
  const groups = await inSlices(
    sortByLabels([...state.groups.values()], ({ labels }) => labels),
    pacing,
  );
  let series = await inSlices(state.finish(fragment.expr, annotations, groups), pacing);
  // The series arrive in shard order.
  if (seriesOfEvery(fragment.expr) !== undefined)
    series = await inSlices(
      sortByLabels(series, ({ labels }) => labels),
      pacing,
    );
  const { warnings, infos } = annotations;
  return {
    matrix: { startMs, stepMs, steps: state.setup.steps, series },
    warnings,
    infos,
    samples: partial.samples,
  };
}

/** Prepends a space, so that the start of the text, which some annotations point to, is outside the fragment. */
function positionedText(fragmentText: string): string {
  return ` ${fragmentText}`;
}

/** `(LINE:COLUMN)` that ends an annotation. */
const positionPattern = /\((\d+):(\d+)\)$/;

/** Maps positions in the fragment's text to the query. The start of the text maps to the start of the query. */
function inQuery(texts: readonly string[], fragment: Fragment, query: string | undefined): readonly string[] {
  if (query === undefined) return texts;
  const first = lineAndColumn(query, fragment.expr.span.start);
  return texts.map((text) =>
    text.replace(positionPattern, (_, line: string, column: string) => {
      if (line === '1' && column === '1') return '(1:1)';
      const inLine = line === '1' ? Number(column) + first.column - 2 : column;
      return `(${Number(line) + first.line - 1}:${inLine})`;
    }),
  );
}
