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
/** Fractions of its limit at which a group becomes full, and below which it no longer is. */
const [fullFrom, fullUntil] = [0.9, 0.8];
/** This fraction of the room that is left until a group is full goes to all workers, because a refused burst may never return. */
const sharedRoom = 0.1;
/** Bytes of the full groups' keys, which are one Raft entry. */
const fullBytesMax = 64 << 10;
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** Free series go first to the workers that refuse some, and the rest to all by their shards. */
function targetsOf(uses: readonly Use[], maxSeries: number): number[] {
  const total = sum(uses.map(({ active }) => active));
  if (total >= maxSeries) return uses.map(({ active }) => (active * maxSeries) / total);
  const shared = sharedRoom * Math.max(0, fullFrom * maxSeries - total);
  let free = maxSeries - total - shared;
  const served = new Map<Use, number>();
  // In equal parts, so that a huge demand does not starve a small one.
  for (const [at, use] of uses.toSorted((a, b) => a.wanted - b.wanted).entries()) {
    const part = Math.min(use.wanted, free / (uses.length - at));
    served.set(use, part);
    free -= part;
  }
  return uses.map((use) => use.active + (served.get(use) as number) + (free + shared) * use.share);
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

/** The sorted keys of the groups that are near their limit, counting refused series, by complete reports. */
export function fullGroupsOf(reports: readonly QuotaReport[], before: readonly string[]): string[] {
  const used = new Map<string, number>();
  for (const { key, active, wanted, maxSeries } of reports.flatMap(({ groups }) => groups))
    used.set(key, (used.get(key) ?? 0) + (active + wanted) / maxSeries);
  const wasFull = new Set(before);
  const full = [...used].filter(([key, part]) => part >= (wasFull.has(key) ? fullUntil : fullFrom));
  let bytes = 0;
  return full
    .map(([key]) => key)
    .sort()
    .filter((key) => {
      bytes += Buffer.byteLength(JSON.stringify(key)) + 1;
      return bytes <= fullBytesMax;
    });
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
    for (const [i, allowance] of divide(uses, maxSeries).entries())
      grants.get(reports[i]?.id ?? '')?.push(largest ? [key, allowance, largest] : [key, allowance]);
  }
  return grants;
}
