/** Divides each series limit among the workers. Pure. See docs/design/ingestion.md. */
import type { QuotaReport } from '../../actors/index.ts';
import { assert } from '../../lib/base/index.ts';
import type { Grant, GroupUse, MetricCount } from '../../storage/tsdb/index.ts';

interface Use {
  readonly share: number;
  readonly active: number;
  readonly allowance: number;
  readonly wanted: number;
}

const tolerance = 1e-6;
/** Fractions of its limit from which a group is listed, and below which it no longer is; and the length of the list. */
export const groupLists = {
  full: { from: 0.9, until: 0.8, lengthMax: 10_000, keepsExhausted: false },
  /**
   * Each of these has an alert, and the cluster's own alerts must have room too. A burst of new series stops counting all at
   * once, and its alert must not resolve before the next one.
   */
  near: { from: 0.8, until: 0.75, lengthMax: 100, keepsExhausted: true },
} as const;
/** This fraction of the room that is left until a group is full goes to all workers, because a refused burst may never return. */
const sharedRoom = 0.1;
/** Bytes of a list's keys, which are one Raft entry. */
const listBytesMax = 64 << 10;
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** The most new series that one worker gets. Equal parts keep a huge demand from starving a small one. */
function demandServed(uses: readonly Use[], maxSeries: number): number {
  const total = sum(uses.map(({ active }) => active));
  if (total >= maxSeries) return 0;
  const demands = uses.map(({ wanted }) => wanted).sort((a, b) => a - b);
  let free = maxSeries - total;
  if (sum(demands) <= free) return Number.POSITIVE_INFINITY;
  free -= sharedRoom * Math.max(0, groupLists.full.from * maxSeries - total);
  let at = 0;
  for (; (demands[at] as number) <= free / (demands.length - at); at++) free -= demands[at] as number;
  return free / (demands.length - at);
}

/**
 * Free series go first to the workers that refuse some. If that meets their demand, they also get half of the rest, because a
 * sender that waits shows only the series of one request. What remains goes to all by their shards.
 */
function targetsOf(uses: readonly Use[], maxSeries: number): number[] {
  const total = sum(uses.map(({ active }) => active));
  if (total >= maxSeries) return uses.map(({ active }) => (active * maxSeries) / total);
  const most = demandServed(uses, maxSeries);
  const served = uses.map(({ wanted }) => Math.min(wanted, most));
  const rest = maxSeries - total - sum(served);
  const refusing = most === Number.POSITIVE_INFINITY ? served.filter((part) => part > 0).length : 0;
  const [extra, shared] = refusing > 0 ? [rest / 2 / refusing, rest / 2] : [0, rest];
  return uses.map(
    ({ active, wanted, share }, i) =>
      active + (served[i] as number) + (wanted > 0 ? extra : 0) + shared * share,
  );
}

/** An allowance is raised only by what no worker holds, because a worker may use its own until it hears of the cut. */
export function divide(uses: readonly Use[], maxSeries: number): number[] {
  const targets = targetsOf(uses, maxSeries);
  const held = uses.map(({ active, allowance }) => Math.max(active, allowance));
  const raises = targets.map((target, i) => Math.max(0, target - (held[i] as number)));
  const unheld = Math.max(0, maxSeries - sum(held));
  const part = unheld >= sum(raises) ? 1 : unheld / sum(raises);
  const allowances = targets.map((target, i) => target - (raises[i] as number) * (1 - part));
  assert(sum(allowances) <= maxSeries * (1 + tolerance), 'the allowances are within the limit');
  // Rounding errors must not cost a whole series.
  return allowances.map((allowance) => Math.round(allowance * 1e6) / 1e6);
}

/** Whether the reports cover every shard once, and were counted under these limits. */
export function areComplete(reports: readonly QuotaReport[], limits: string, shardCount: number): boolean {
  const shards = reports.flatMap((report) => report.shards);
  return (
    shards.length === shardCount &&
    new Set(shards).size === shardCount &&
    reports.every(({ countedFor }) => countedFor === limits)
  );
}

/** The sorted keys of the groups that belong on a list, counting refused series, by complete reports. */
export function groupsToList(
  { from, until, lengthMax, keepsExhausted }: (typeof groupLists)[keyof typeof groupLists],
  reports: readonly QuotaReport[],
  before: readonly string[],
): string[] {
  const used = new Map<string, number>();
  for (const { key, active, wanted, maxSeries, wasExhausted } of reports.flatMap(({ groups }) => groups)) {
    const part = Math.max((active + wanted) / maxSeries, keepsExhausted && wasExhausted ? from : 0);
    used.set(key, (used.get(key) ?? 0) + part);
  }
  const listed = new Set(before);
  let bytes = 0;
  // Those that are listed stay, so that a list that has no room does not change all the time.
  return [...used]
    .filter(([key, part]) => part + tolerance >= (listed.has(key) ? until : from))
    .sort(([a, ofA], [b, ofB]) => Number(listed.has(b)) - Number(listed.has(a)) || ofB - ofA)
    .map(([key]) => key)
    .filter((key, at) => {
      bytes += Buffer.byteLength(JSON.stringify(key)) + 1;
      return at < lengthMax && bytes <= listBytesMax;
    })
    .sort();
}

/** The metric with the most series of one group, among each worker's largest. */
export function largestMetric(uses: readonly Pick<GroupUse, 'largest'>[]): MetricCount | undefined {
  const counts = new Map<string, number>();
  for (const [metric, series] of uses.flatMap(({ largest = [] }) => largest))
    counts.set(metric, (counts.get(metric) ?? 0) + series);
  return [...counts].sort(([, a], [, b]) => b - a)[0];
}

/** By the ID of each of the complete reports. */
export function grantsFor(reports: readonly QuotaReport[]): Map<string, Grant[]> {
  const grants = new Map(reports.map(({ id }) => [id, [] as Grant[]]));
  const byWorker = reports.map(({ groups }) => new Map(groups.map((group) => [group.key, group])));
  const groups = new Map(
    reports.flatMap((report) => report.groups.map(({ key, maxSeries }) => [key, maxSeries] as const)),
  );
  for (const [key, maxSeries] of groups) {
    const uses = reports.map(({ share }, i) => ({
      share,
      active: 0,
      wanted: 0,
      allowance: maxSeries * share,
      ...byWorker[i]?.get(key),
    }));
    // Far from the limit the default shares serve, and nothing is sent.
    if (uses.every(({ active, wanted, share }) => wanted === 0 && active <= (maxSeries * share) / 2))
      continue;
    const largest = largestMetric(uses);
    const most = demandServed(uses, maxSeries);
    for (const [i, allowance] of divide(uses, maxSeries).entries()) {
      const hasRoom = Math.max(1, uses[i]?.wanted ?? 0) <= most;
      // JSON would turn a missing metric into null, which a worker of 0.10 cannot read.
      const grant: Grant = hasRoom
        ? [key, allowance, largest ?? ['', 0], true]
        : largest
          ? [key, allowance, largest]
          : [key, allowance];
      grants.get(reports[i]?.id ?? '')?.push(grant);
    }
  }
  return grants;
}
