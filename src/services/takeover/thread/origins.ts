/** Tells Prometheus' scrapes and rule results from the samples that were pushed to it, by the timestamps of their writer. */
import { isStaleAt, type Labels, type SeriesColumns } from '../../../lib/model/index.ts';
import type { Range } from '../machine/state.ts';
import { has, type Origin } from './seam.ts';

/** A target or a rule that Prometheus or the cluster has listed. */
export interface Writer {
  /** For a target, this is its `targetId`. */
  readonly id: string;
  readonly isTheirs?: true;
  readonly goneMs?: number;
  /** The `labelsId` of each of Prometheus' targets that has had this `job` and `instance`. */
  readonly labelIds?: readonly number[] | undefined;
  /** The jobs of a target whose series have other `job` or `instance` labels than itself, as with `honor_labels`. */
  readonly jobs?: readonly string[] | undefined;
  /** False while a target with `honor_labels` has never been up here, so that its jobs are unknown. */
  readonly isRead?: boolean | undefined;
  readonly rule?: { readonly metric: string; readonly intervalMs: number; readonly phaseMs: number };
}

export interface SeamSettings extends Pick<Origin, 'beganMs' | 'heldFromMs' | 'decidedUntilMs'> {
  readonly takenOverMs: number;
  readonly writers: readonly Writer[];
  /** The metric families of Prometheus' targets, if they are known. Some have timestamps of their own. */
  readonly families?: ReadonlySet<string> | undefined;
  /** Nothing lists the targets that had gone before `listedFromMs`, so any earlier sample of these jobs may be a scrape. */
  readonly scrapedJobs: ReadonlySet<string>;
  readonly listedFromMs: number;
  readonly isVersion2: boolean;
  /** For a directory: the times for which a server, perhaps the other one of a pair, has given its scrapes and its results. */
  readonly covered?: { readonly scrapes: Range; readonly results: Range } | undefined;
}

export const targetId = (job = '', instance = ''): string => `${job}\n${instance}`;
export const labelsId = (labels: Labels): number => labels.withoutMetricName().hashWords().low;
/** The groups start a moment after the takeover, and Prometheus' results fill the steps in between. */
const ruleStartMs = 5_000;
/** A series that may have been pushed never ends. */
const endless = { beganMs: Infinity, endMs: Infinity };

type Up = Pick<SeriesColumns, 'labels' | 'timestamps'>;

/**
 * Divides the `up` series with a target's `job` and `instance` into its scrapes and those of other servers, which have pushed
 * them with further labels. If none is known as its own, all count as scrapes.
 */
function withUps(writer: Writer, all: readonly Up[] = []) {
  const isListed = ({ labels }: Up): boolean => writer.labelIds?.includes(labelsId(labels)) === true;
  const hasListed = all.some(isListed);
  const { own = [], pushed = [] } = Object.groupBy(all, (up) =>
    hasListed && !isListed(up) ? 'pushed' : 'own',
  );
  const senders = pushed.map(({ labels }) => [...labels.withoutMetricName()]);
  return {
    ...writer,
    ups: own.map(({ timestamps }) => timestamps),
    isOfSender: (labels: Labels): boolean =>
      senders.some((pairs) => pairs.every(([name, value]) => labels.get(name) === value)),
  };
}

/** `upSeries` are those of one period, and have the timestamps of each scrape. A pushed series has no origin. */
export function originsIn(
  upSeries: Iterable<SeriesColumns>,
  settings: SeamSettings,
): (series: SeriesColumns) => Origin | undefined {
  const { families, scrapedJobs, listedFromMs, beganMs, takenOverMs, heldFromMs, covered } = settings;
  const idOf = ({ labels }: Up): string => targetId(labels.get('job'), labels.get('instance'));
  const upsById = Map.groupBy(
    Iterator.from(upSeries).map(({ labels, timestamps }): Up => ({ labels, timestamps: timestamps.slice() })),
    idOf,
  );
  const byId = new Map(settings.writers.map((one) => [one.id, withUps(one, upsById.get(one.id))]));
  const byMetric = Map.groupBy(
    settings.writers.flatMap(({ rule }) => rule ?? []),
    ({ metric }) => metric,
  );
  // The scrapes that can have stored a series of a job under other labels than their target's. Null stands for any job.
  const byJob = new Map<string | null, Float64Array[]>();
  for (const { jobs = [], isRead, ups } of byId.values())
    for (const job of isRead === false ? [null] : jobs) byJob.getOrInsert(job, []).push(...ups);
  const results = { ownFromMs: takenOverMs, heldFromMs, covered: covered?.results };
  const { decidedUntilMs } = settings;
  const scrapes = { ownFromMs: 0, heldFromMs, covered: covered?.scrapes, decidedUntilMs };

  return (series) => {
    const [{ timestamps: times }, name, job] = [series, series.labels.metricName, series.labels.get('job')];
    const rules = byMetric.get(name);
    const isResult = (ms: number) =>
      rules?.some((rule) => (ms - rule.phaseMs) % rule.intervalMs === 0) === true;
    // One pushed sample may hit the schedule by chance.
    if (
      rules &&
      times.filter((ms, i) => isResult(ms) || isStaleAt(series, i)).length >= Math.min(2, times.length)
    )
      return { ...results, isProduced: isResult, beganMs: takenOverMs, endMs: takenOverMs + ruleStartMs };

    // The newest scrape may have been stored after `up` was read.
    const isExcused = (ms: number, i: number) =>
      isStaleAt(series, i) || (i === times.length - 1 && ms >= heldFromMs);
    const isFrom = (ups: Float64Array[], isAsked = (_: number) => true): boolean =>
      times.every((ms, i) => !isAsked(ms) || ups.some((up) => has(up, ms)) || isExcused(ms, i));
    const [target, family] = [byId.get(idOf(series)), name.replace(/_(bucket|count|sum|total)$/, '')];
    const isDescribed = (families?.has(name) || families?.has(family)) && !target?.isOfSender(series.labels);
    // A series may have been backfilled or pushed before its target's first scrape, or after its last.
    const fromMs = isDescribed || !target?.ups[0] ? 0 : Math.min(...target.ups.map((up) => up[0] ?? 0));
    const isProduced = (ms: number): boolean => ms >= fromMs && ms <= (target?.goneMs ?? ms);
    if (target && (isDescribed || isFrom(target.ups, isProduced)))
      return { ...scrapes, isProduced, beganMs, endMs: target.isTheirs ? takenOverMs : Infinity };
    const others = byJob.get(job) ?? byJob.get(null)?.filter((up) => has(up, times[0] as number)) ?? [];
    if (others.length > 0 && isFrom(others))
      return { ...scrapes, isProduced: () => true, beganMs, endMs: takenOverMs };

    // Prometheus 2 computes other schedules for its rules.
    if (rules && settings.isVersion2) return { ...results, ...endless, isProduced: () => true };
    const untilMs = target && families === undefined ? Infinity : listedFromMs;
    if (!scrapedJobs.has(job) || (times[0] as number) >= untilMs) return undefined;
    return { ...scrapes, ...endless, heldFromMs: Infinity, isProduced: (ms) => ms < untilMs };
  };
}
