/** Pure functions on the cluster's list of known data gaps. docs/design/replication.md has the rules. */
import { hash } from 'node:crypto';
import { metricNameLabel } from '../labels/labels.ts';
import { type Matcher, MatchType, metricNameOf } from '../labels/matcher.ts';
import { mayHaveMetric, metricFilterOf } from './metric_filter.ts';

/** With the first five causes, stored samples may be gone. With the others, the samples never reached the disk. */
export type GapCause =
  | 'disk_lost'
  | 'damaged'
  | 'node_gone'
  | 'unverified'
  | 'deleted_late'
  | 'power_lost'
  | 'not_scraped'
  | 'not_imported'
  | 'rule_steps'
  | 'rule_inputs'
  | 'total_restarted';

/** A partial label set that matches every series with these labels. */
export type GapSeries = Readonly<Record<string, string>>;

export interface KnownGap {
  readonly cause: GapCause;
  /** Both ends are included. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The nodes that had the samples, or the other totals. For `node_gone` and `unverified`, the return of any of them ends the gap. */
  readonly nodes?: readonly string[];
  /** Ascending shard numbers out of `of`. Each includes the shards later split from it. Absent: all shards. */
  readonly shards?: { readonly numbers: readonly number[]; readonly of: number };
  /** Absent: all series of the shards. */
  readonly series?: readonly GapSeries[];
  /** Replaces `series` in a gap of too many rules to list. */
  readonly metricFilter?: string;
  /** Without `series`: the metrics that a backfill has completed. */
  readonly backfilled?: readonly string[];
}

/** Beyond these limits, gaps are widened, so that the list stays small and still covers all missing data. */
export const gapsMax = 64;
/** The list shares 1 MiB in Raft with other entries, and with the gaps that other nodes add at the same time. */
const listBytesMax = 384_000;
const seriesBytesMax = 32_000;
const shardsMax = 512;
/** Reports whose ends are further apart are about different events. */
const sameEventMs = 60_000;

interface LossRules {
  readonly isDoubt: boolean;
  /** The operator handles each such loss by itself, so it is merged with others only when the list is full. */
  readonly isSeparate: boolean;
  readonly endsByRestore: boolean;
}

const losses: Readonly<Partial<Record<GapCause, LossRules>>> = {
  disk_lost: { isDoubt: false, isSeparate: true, endsByRestore: true },
  damaged: { isDoubt: false, isSeparate: true, endsByRestore: true },
  node_gone: { isDoubt: false, isSeparate: true, endsByRestore: true },
  unverified: { isDoubt: true, isSeparate: true, endsByRestore: true },
  // Several workers report one late deletion, and a backup from before it lacks what was written after it.
  deleted_late: { isDoubt: true, isSeparate: false, endsByRestore: false },
};

export const isLoss = ({ cause }: Pick<KnownGap, 'cause'>): boolean => Object.hasOwn(losses, cause);

/** A loss that probably has not happened. It makes reads warn, and stops no backup. */
export const isDoubt = ({ cause }: Pick<KnownGap, 'cause'>): boolean => losses[cause]?.isDoubt === true;

export const isRuleGap = ({ cause }: Pick<KnownGap, 'cause'>): boolean =>
  cause === 'rule_steps' || cause === 'rule_inputs';

const ids = new WeakMap<KnownGap, string>();

/** Derived from the contents, so a gap that changes gets a new ID. */
export function gapId(gap: KnownGap): string {
  const { cause, fromMs, toMs, nodes, shards, series, backfilled = [] } = gap;
  const contents = [cause, fromMs, toMs, nodes, shards?.numbers, shards?.of, series, ...backfilled];
  if (gap.metricFilter !== undefined) contents.push(gap.metricFilter);
  const id = ids.get(gap) ?? hash('sha256', JSON.stringify(contents)).slice(0, 8);
  ids.set(gap, id);
  return id;
}

export const distinctGaps = (gaps: readonly KnownGap[]): KnownGap[] => [
  ...new Map(gaps.map((gap) => [gapId(gap), gap])).values(),
];

/** The labels that a selector fixes. */
export function gapSeriesOf(matchers: readonly Matcher[]): GapSeries {
  const fixed = matchers.filter(({ type, value }) => type === MatchType.Equal && value !== '');
  return Object.fromEntries(fixed.map(({ name, value }) => [name, value]));
}

export const hasShard = ({ shards }: KnownGap, shard: number): boolean =>
  shards === undefined || shards.numbers.includes(shard % shards.of);

/** Whether a series that passes all the matchers can be among those of the gap. */
export function maySelect(
  { series, metricFilter, backfilled }: KnownGap,
  matchers: readonly Matcher[],
): boolean {
  const name = metricNameOf(matchers);
  if (backfilled?.includes(name ?? '')) return false;
  if (metricFilter !== undefined) return name === undefined || mayHaveMetric(metricFilter, name);
  const passes = (labels: GapSeries): boolean =>
    matchers.every((one) => !Object.hasOwn(labels, one.name) || one.matches(labels[one.name] as string));
  return series === undefined || series.some(passes);
}

export function describeGap({ cause, nodes = [] }: Pick<KnownGap, 'cause' | 'nodes'>): string {
  const who = nodes.length === 0 ? 'nodes' : `${nodes.length === 1 ? 'node' : 'nodes'} ${nodes.join(', ')}`;
  const texts: Record<GapCause, string> = {
    disk_lost: `${who} lost samples with the data directory`,
    damaged: nodes.length === 0 ? 'damaged samples were lost' : `${who} lost samples to disk damage`,
    node_gone: `${who} left the cluster with samples that no other node has`,
    unverified: `restarted replicas could not be compared with ${nodes.length === 0 ? 'replicas that are gone' : who}`,
    deleted_late: 'a deletion reached a node late, and may have removed samples that were written after it',
    power_lost: 'the last writes before a power failure may be missing',
    not_scraped: 'targets were not scraped',
    not_imported: "Prometheus' history is not imported",
    rule_steps: 'rule results are missing',
    rule_inputs: 'rule results were computed from incomplete inputs',
    total_restarted: 'totals of OTLP deltas may have started again',
  };
  // A later release may know more causes.
  return texts[cause] ?? cause;
}

export const gapTime = ({ fromMs, toMs }: KnownGap): string =>
  `${fromMs > 0 ? `${new Date(fromMs).toISOString()} to` : 'before'} ${new Date(toMs).toISOString()}`;

/** Returns the same list if one of its gaps already covers the added one. */
export function withGap(gaps: readonly KnownGap[], added: KnownGap): readonly KnownGap[] {
  const gap = bounded(added);
  if (gaps.some((one) => covers(one, gap))) return gaps;
  const others = gaps.filter((one) => !covers(gap, one));
  const same = losses[gap.cause]?.isSeparate ? undefined : others.find((one) => isSameEvent(one, gap));
  if (same !== undefined) return withinLimit([...others.filter((one) => one !== same), joined(same, gap)]);
  return withinLimit([...others, gap]);
}

/** A time range recovered by a restore, or by a backfill of `metric`. */
export interface FilledRange {
  readonly fromMs: number;
  readonly toMs: number;
  readonly metric?: string | undefined;
  /** As `name=value`. If there are any, only the metric's rule with exactly these labels was backfilled. */
  readonly labels?: readonly string[] | undefined;
  /** The backup was itself made in doubt. */
  readonly keepsDoubts?: boolean;
}

export function withoutFilled(gaps: readonly KnownGap[], filled: FilledRange): readonly KnownGap[] {
  const { fromMs, toMs, metric, labels = [] } = filled;
  const isFilled = (series: GapSeries): boolean =>
    series[metricNameLabel] === metric &&
    (labels.length === 0 ||
      isSame(
        Object.entries(series)
          .map((pair) => pair.join('='))
          .sort(),
        labels.toSorted(),
      ));
  const left = gaps.flatMap((gap): KnownGap[] => {
    if (gap.toMs < fromMs || gap.fromMs > toMs) return [gap];
    if (metric === undefined) {
      if (!losses[gap.cause]?.endsByRestore || (filled.keepsDoubts && isDoubt(gap))) return [gap];
      const ends = [
        { ...gap, toMs: fromMs - 1 },
        { ...gap, fromMs: toMs + 1 },
      ];
      return ends.filter((end) => end.fromMs <= end.toMs);
    }
    const isWithin = gap.fromMs >= fromMs && gap.toMs <= toMs;
    if (!isWithin || (gap.cause !== 'rule_steps' && gap.cause !== 'power_lost')) return [gap];
    if (gap.series === undefined) {
      const backfilled = [...new Set(gap.backfilled).add(metric)];
      return [labels.length === 0 && fits(backfilled) ? { ...gap, backfilled } : gap];
    }
    const series = gap.series.filter((one) => !isFilled(one));
    return series.length === 0 ? [] : [{ ...gap, series }];
  });
  return withinLimit(left);
}

/** Updates the gaps for a departed node that has since lost its disk. */
export function withoutDiskOf(gaps: readonly KnownGap[], nodeId: string): readonly KnownGap[] {
  return gaps.map((gap) => {
    if (gap.cause === 'unverified' && gap.nodes?.includes(nodeId)) return { ...gap, nodes: [] };
    if (gap.cause !== 'node_gone' || gap.nodes?.includes(nodeId) !== true) return gap;
    const nodes = gap.nodes.filter((id) => id !== nodeId);
    return nodes.length === 0 ? { ...gap, cause: 'disk_lost' } : { ...gap, nodes };
  });
}

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

function covers(wide: KnownGap, gap: KnownGap): boolean {
  const spans = wide.cause === gap.cause && wide.fromMs <= gap.fromMs && wide.toMs >= gap.toMs;
  return spans && gapId(joined(wide, gap)) === gapId(wide);
}

function isSameEvent(a: KnownGap, b: KnownGap): boolean {
  if (a.cause !== b.cause) return false;
  // The schedules of the targets or rules of one event differ by less than half of its length. Totals restart at instants.
  const halvesMs = a.cause === 'total_restarted' ? [] : [a, b].map(({ fromMs, toMs }) => (toMs - fromMs) / 2);
  const nearMs = Math.min(sameEventMs, ...halvesMs);
  if (Math.abs(a.fromMs - b.fromMs) <= nearMs && Math.abs(a.toMs - b.toMs) <= nearMs) return true;
  return distanceMs(a, b) <= sameEventMs && isSame([a.shards, a.series], [b.shards, b.series]);
}

const distanceMs = (a: KnownGap, b: KnownGap): number => Math.max(a.fromMs - b.toMs, b.fromMs - a.toMs);

const sizes = new WeakMap<KnownGap, number>();

function bytesOf(gap: KnownGap): number {
  const bytes = sizes.get(gap) ?? Buffer.byteLength(JSON.stringify(gap));
  sizes.set(gap, bytes);
  return bytes;
}

/** Joins the two gaps of one cause that are closest in time, until the list fits. */
function withinLimit(gaps: readonly KnownGap[]): readonly KnownGap[] {
  const isTooLarge = gaps.reduce((sum, gap) => sum + bytesOf(gap), 0) > listBytesMax;
  if (gaps.length <= gapsMax && !isTooLarge) return gaps;
  const pairs = gaps.flatMap((a, i) =>
    gaps.slice(i + 1).flatMap((b) => (a.cause === b.cause ? { a, b } : [])),
  );
  if (pairs.length === 0) return gaps;
  // Joining small gaps would free little space.
  const large = pairs.filter(({ a, b }) => Math.min(bytesOf(a), bytesOf(b)) > listBytesMax / gapsMax);
  const { a, b } = (isTooLarge && large.length > 0 ? large : pairs).reduce((best, one) =>
    distanceMs(one.a, one.b) < distanceMs(best.a, best.b) ? one : best,
  );
  return withinLimit([...gaps.filter((gap) => gap !== a && gap !== b), joined(a, b)]);
}

/** The narrowest gap that covers both. */
function joined(a: KnownGap, b: KnownGap): KnownGap {
  const of = Math.max(a.shards?.of ?? 0, b.shards?.of ?? 0);
  const numbers = [...Array(of).keys()].filter((shard) => hasShard(a, shard) || hasShard(b, shard));
  return bounded({
    cause: a.cause,
    fromMs: Math.min(a.fromMs, b.fromMs),
    toMs: Math.max(a.toMs, b.toMs),
    ...(a.nodes && isSame(a.nodes, b.nodes) && { nodes: a.nodes }),
    ...(a.shards && b.shards && { shards: { numbers, of } }),
    ...(a.series && b.series ? { series: [...a.series, ...b.series] } : filterFor([a, b])),
  });
}

const hasNames = (series: KnownGap['series']): boolean =>
  series?.every((labels) => metricNameLabel in labels) === true;

/** Undefined if one of the gaps may have any metric. */
function filterFor(gaps: readonly KnownGap[]): Pick<KnownGap, 'metricFilter'> | undefined {
  if (!gaps.every(({ series, metricFilter }) => metricFilter !== undefined || hasNames(series)))
    return undefined;
  const names = gaps.flatMap(({ series = [] }) => series.map((labels) => labels[metricNameLabel] as string));
  const filters = gaps.flatMap(({ metricFilter }) => metricFilter ?? []);
  return { metricFilter: metricFilterOf(names, filters) };
}

const fits = (list: readonly unknown[]): boolean => Buffer.byteLength(JSON.stringify(list)) <= seriesBytesMax;

/** A list that is too large keeps fewer labels. Undefined if that does not help. */
function widened(series: readonly GapSeries[]): readonly GapSeries[] | undefined {
  for (const kept of [undefined, [metricNameLabel, 'job'], [metricNameLabel], ['job']]) {
    const texts = new Set(series.map((labels) => JSON.stringify(labels, kept)));
    const list =
      kept || texts.size < series.length ? Array.from(texts, (text): GapSeries => JSON.parse(text)) : series;
    if (!texts.has('{}') && fits(list)) return list;
  }
  return undefined;
}

function bounded({ shards, series, ...gap }: KnownGap): KnownGap {
  const fitting = series && widened(series);
  const filter = series && isRuleGap(gap) && !hasNames(fitting) ? filterFor([{ ...gap, series }]) : undefined;
  return {
    ...gap,
    fromMs: Math.floor(gap.fromMs),
    toMs: Math.ceil(gap.toMs),
    ...(shards && shards.numbers.length <= shardsMax && { shards }),
    ...(filter ?? (fitting && { series: fitting })),
  };
}

/** Upper bounds for a normal failover and a normal restart. The latter is PromQL's default lookback. */
const failoverMs = 30_000;
const restartMs = 300_000;
const missedMin = 3;
/** How far back a restarted node looks for the beginning of a rule's gap. */
export const outageMsMax: number = 7 * 86_400_000;

/**
 * The range of missed samples between two samples of a series with interval `intervalMs`. Undefined if it is within a
 * normal failover, or a normal restart if this node started in between.
 */
export function missedBetween(
  lastMs: number,
  nextMs: number,
  { intervalMs, startedMs }: { readonly intervalMs: number; readonly startedMs: number },
): Pick<KnownGap, 'fromMs' | 'toMs'> | undefined {
  const missed = Math.round((nextMs - lastMs) / intervalMs) - 1;
  const ordinaryMs = startedMs > lastMs ? restartMs : failoverMs;
  if (missed < missedMin || missed * intervalMs <= ordinaryMs) return undefined;
  return { fromMs: lastMs + intervalMs, toMs: nextMs - 1 };
}
