/** Divides each series limit among the workers. Pure. See docs/design/series-limits.md. */
import type { QuotaReport } from '../../actors/index.ts';
import { assert } from '../../base/index.ts';

interface Use {
  readonly share: number;
  readonly active: number;
  readonly allowance: number;
  readonly wanted: number;
}

const tolerance = 1e-6;
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** Free series go first to the workers that refuse some, and the rest to all by their shards. */
function targetsOf(uses: readonly Use[], maxSeries: number): number[] {
  const total = sum(uses.map(({ active }) => active));
  if (total >= maxSeries) return uses.map(({ active }) => (total === 0 ? 0 : (active * maxSeries) / total));
  let free = maxSeries - total;
  const served = new Map<Use, number>();
  // In equal parts, so that a huge demand does not starve a small one.
  for (const [at, use] of uses.toSorted((a, b) => a.wanted - b.wanted).entries()) {
    const part = Math.min(use.wanted, free / (uses.length - at));
    served.set(use, part);
    free -= part;
  }
  return uses.map((use) => use.active + (served.get(use) as number) + free * use.share);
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

/** By the ID of each report. Empty unless the reports cover every shard once, and were counted under these limits. */
export function grantsFor(reports: readonly QuotaReport[], limits: string): Map<string, [string, number][]> {
  const isWhole = Math.abs(sum(reports.map(({ share }) => share)) - 1) < tolerance;
  if (!isWhole || reports.some(({ countedFor }) => countedFor !== limits)) return new Map();
  const grants = new Map(reports.map(({ id }) => [id, [] as [string, number][]]));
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
    for (const [i, allowance] of divide(uses, maxSeries).entries())
      grants.get(reports[i]?.id ?? '')?.push([key, allowance]);
  }
  return grants;
}
