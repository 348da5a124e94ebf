/**
 * The second argument of `info()` made whole: which info metrics are read (`target_info` unless the names say
 * otherwise), at the time at which the first argument's selectors look, or at the evaluation time if they disagree.
 */
import { Matcher, MatchType, metricNameLabel } from '../model/index.ts';
import { printDuration } from './print.ts';
import { type AtModifier, childrenOf, type DurationNode, type Expr, type VectorSelector } from './tree.ts';

const defaultInfoMetric = 'target_info';

/** `given` are the labels asked for; without them all labels of the info metric are. */
export function completeInfoSelector(
  base: Expr,
  given: VectorSelector | undefined,
  hasSeries: (expr: Expr) => boolean,
): VectorSelector {
  const matchers = given?.matchers ?? [];
  const names = matchers.filter(({ name }) => name === metricNameLabel);
  const others = matchers.filter(({ name }) => name !== metricNameLabel);
  const times = timesOf(base, hasSeries);
  const { at, offset } = (new Set(times.map(keyOf)).size === 1 ? times[0] : undefined) ?? {};
  return {
    kind: 'vector',
    span: given?.span ?? base.span,
    written: given ?? null,
    name: '',
    matchers: [...nameMatchers(names), ...others],
    ...(at === undefined ? {} : { at }),
    ...(offset === undefined ? {} : { offset }),
  };
}

/** Names that are only excluded are excluded from all info metrics. */
function nameMatchers(given: readonly Matcher[]): readonly Matcher[] {
  if (given.length === 0) return [Matcher.create(MatchType.Equal, metricNameLabel, defaultInfoMetric)];
  const selects = given.some(({ type }) => type === MatchType.Equal || type === MatchType.Regexp);
  return selects ? given : [Matcher.create(MatchType.Regexp, metricNameLabel, '.+_info'), ...given];
}

interface Times {
  readonly at?: AtModifier | undefined;
  readonly offset?: DurationNode | undefined;
}

/**
 * The modifiers of each selector whose series reach the result, with those of the subqueries around it. Undefined stands for
 * series that come from no selector.
 */
function timesOf(expr: Expr, hasSeries: (expr: Expr) => boolean): (Times | undefined)[] {
  if (expr.kind === 'vector') return [{ at: expr.at, offset: expr.offset }];
  const isInfo = expr.kind === 'call' && expr.func === 'info';
  const inputs = (isInfo ? expr.args.slice(0, 1) : childrenOf(expr)).filter(hasSeries);
  if (inputs.length === 0) return [undefined];
  const times = inputs.flatMap((input) => timesOf(input, hasSeries));
  if (expr.kind !== 'subquery') return times;
  return times.map((inner) =>
    inner === undefined || inner.at !== undefined
      ? inner
      : { at: expr.at, offset: sum(inner.offset, expr.offset) },
  );
}

/** Equal for modifiers that look at the same time. */
function keyOf(times: Times | undefined): string {
  if (times === undefined) return '';
  const { at, offset } = times;
  const atMs = at?.kind === 'timestamp' ? at.timestampMs : 0;
  if (offset !== undefined && offset.kind !== 'seconds')
    return `${at?.kind} ${atMs} ${printDuration(offset)}`;
  return `${at?.kind} ${atMs - Math.round((offset?.seconds ?? 0) * 1000)}`;
}

function sum(left: DurationNode | undefined, right: DurationNode | undefined): DurationNode | undefined {
  if (left === undefined || right === undefined) return left ?? right;
  const span = { start: left.span.start, end: right.span.end };
  if (left.kind === 'seconds' && right.kind === 'seconds')
    return { ...left, span, seconds: left.seconds + right.seconds };
  return { kind: 'wrap', span, operand: { kind: '+', span, left, right } };
}
