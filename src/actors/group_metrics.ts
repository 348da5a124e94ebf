/** The metrics of each group of the series limits. A node adds up those of its threads. */
import { type Clock, Counter, Gauge, type Registry } from '../lib/base/index.ts';
import { limitId, type SeriesLimit, scopeText } from '../lib/model/index.ts';
import type { GroupCounter, GroupUse, SeriesQuotas } from '../storage/tsdb/index.ts';

/** For each metric and thread. */
const groupsMax = 1_000;
/** A counter that is dropped looks like a reset of the node's sum, so it gives up its place only after this long. */
const idleMs = 3_600_000;
/** With the group's own labels, these series would count against its limit, and would be refused with it. */
const labelNames = ['match', 'per', 'group'];

interface Deps {
  readonly registry: Registry;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

const labelsOf = (key: string, { match, per }: SeriesLimit): Record<string, string> => ({
  match: scopeText([match]),
  per: per.join(),
  group: key.split('\0').slice(1).join(),
});

export function groupCounter(name: string, help: string, { registry, clock }: Deps): GroupCounter {
  const groups = new Map<
    string,
    { labels: Record<string, string>; value: number; shown: number; grewAtMs: number }
  >();
  new Counter({
    name,
    help,
    labelNames,
    registers: [registry],
    collect() {
      const [nowMs, isFull] = [clock.monotonicMs(), groups.size >= groupsMax];
      this.reset();
      for (const [key, group] of groups) {
        if (group.value > group.shown) [group.shown, group.grewAtMs] = [group.value, nowMs];
        if (isFull && nowMs - group.grewAtMs > idleMs) groups.delete(key);
        else this.inc(group.labels, group.value);
      }
    },
  });
  return {
    add(key, limit, amount) {
      const group = groups.get(key);
      if (group !== undefined) group.value += amount;
      else if (groups.size < groupsMax)
        groups.set(key, { labels: labelsOf(key, limit), value: amount, shown: -1, grewAtMs: 0 });
    },
  };
}

export function registerGroupMetrics(
  quotas: SeriesQuotas,
  limits: () => readonly SeriesLimit[],
  deps: Deps,
): void {
  const stored = groupCounter(
    'torchring_group_samples_total',
    "An estimate of the samples of a series limit's group that this node has stored as their owner.",
    deps,
  );
  const refused = groupCounter(
    'torchring_group_refused_samples_total',
    'Samples that this node has refused because their group is at its series limit.',
    deps,
  );
  quotas.counters = { stored, refused };
  const gauge = (
    name: string,
    help: string,
    read: (use: GroupUse) => number,
    aggregator: 'sum' | 'max',
  ): void => {
    new Gauge({
      name,
      help,
      labelNames,
      aggregator,
      registers: [deps.registry],
      collect() {
        this.reset();
        const byId = new Map(limits().map((limit) => [limitId(limit), limit]));
        const fullest = quotas.uses().sort((a, b) => b.active / b.maxSeries - a.active / a.maxSeries);
        for (const use of fullest.slice(0, groupsMax)) {
          const limit = byId.get(use.key.split('\0', 1)[0] as string);
          if (limit === undefined) continue;
          this.set(labelsOf(use.key, limit), read(use));
          // A counter that starts at 0 does not hide its first increase.
          for (const counter of [stored, refused]) counter.add(use.key, limit, 0);
        }
      },
    });
  };
  gauge(
    'torchring_group_series',
    "Active series of a series limit's group in the shards that this node owns.",
    ({ active }) => active,
    'sum',
  );
  gauge(
    'torchring_group_head_series',
    "Active and ended series of a series limit's group in the heads of the shards that this node owns.",
    ({ headSeries = 0 }) => headSeries,
    'sum',
  );
  gauge(
    'torchring_group_max_series',
    'The series limit of a group in the whole cluster.',
    ({ maxSeries }) => maxSeries,
    'max',
  );
}
