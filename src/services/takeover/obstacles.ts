/** Finds the reasons why taking over would lose history, miss pages or cause false ones. */
import { predecessors } from '../../lib/base/index.ts';
import type { CapacityView } from '../../server/api/index.ts';
import type { OwnConfig, OwnTarget } from './deps.ts';
import type { Range } from './machine/state.ts';
import type { SourceSize, SourceTarget, Survey } from './thread/server_state.ts';

const namedMax = 5;
/** A Prometheus that has just restarted lists no targets until its discovery has run. That must not end a wait. */
const rememberedMs = 120_000;
/** The import leaves the rest of each disk to scrapes and compaction. */
const diskShareMax = 0.9;
const dayMs = 86_400_000;

function listed(names: Iterable<string>): string {
  const all = [...new Set(names)].sort();
  const others = all.length > namedMax ? ` and ${all.length - namedMax} more` : '';
  return all.slice(0, namedMax).join(', ') + others;
}

const sentence = (start: string, names: readonly string[]): string[] =>
  names.length === 0 ? [] : [`${start}: ${listed(names)}`];

/** Rules are counted by their name, so that one may be edited or moved to another group. */
export function missingRules(
  { rules }: Pick<Survey, 'rules'>,
  { groups }: Pick<OwnConfig, 'groups'>,
): string[] {
  const own = groups.flatMap(({ name: group, rules }) =>
    rules.map(({ alert, record }) => ({ group, name: alert || record })),
  );
  const found = predecessors(
    own,
    rules,
    ({ group, name }) => `${group}\n${name}`,
    ({ name }) => name,
  );
  const missing = rules
    .filter((_, i) => found[i] === undefined)
    .map(({ group, name }) => `${name} (${group})`);
  return sentence('Prometheus has rules that the cluster lacks', missing);
}

export const missingAlertmanager = (nodes: readonly string[]): string[] =>
  sentence('Prometheus has an Alertmanager, but these nodes reach none', nodes);

const nameOf = (scrapePool: string, instance = ''): string => `${instance} (${scrapePool})`;

export class TargetComparison {
  /** Targets that have once been up here or down there. Without this, some flaky target would always be in the way. */
  readonly #cleared = new Set<string>();
  /** Prometheus' targets, with the time at which it last listed each. */
  readonly #theirs = new Map<string, { readonly target: SourceTarget; readonly listedMs: number }>();

  /** The jobs and targets that work on Prometheus only. */
  obstacles(theirs: readonly SourceTarget[], own: readonly OwnTarget[], nowMs: number): string[] {
    for (const one of theirs) {
      const name = nameOf(one.scrapePool, one.instance);
      const target = one.health === 'unknown' ? (this.#theirs.get(name)?.target ?? one) : one;
      this.#theirs.set(name, { target, listedMs: nowMs });
    }
    const theirPools = new Set(theirs.map(({ scrapePool }) => scrapePool));
    for (const [name, { target, listedMs }] of this.#theirs)
      if (nowMs - listedMs > (theirPools.has(target.scrapePool) ? 0 : rememberedMs))
        this.#theirs.delete(name);
    const pools = new Set(own.map(({ scrapePool }) => scrapePool));
    const healths = new Map(
      own.map(({ scrapePool, labels, health }) => [nameOf(scrapePool, labels['instance']), health]),
    );
    for (const [name, health] of healths) if (health === 'up') this.#cleared.add(name);
    const [jobs, absent, down]: [string[], string[], string[]] = [[], [], []];
    for (const [name, { target }] of this.#theirs) {
      if (target.health === 'down') this.#cleared.add(name);
      if (!pools.has(target.scrapePool)) jobs.push(target.scrapePool);
      else if (this.#cleared.has(name) || target.health !== 'up') continue;
      else if (!healths.has(name)) absent.push(name);
      else if (healths.get(name) === 'down') down.push(name);
    }
    return [
      ...sentence('Prometheus scrapes jobs that have no target here', jobs),
      ...sentence('Prometheus scrapes targets that are missing here, or have another instance label', absent),
      ...sentence('Prometheus scrapes targets that are down here', down),
    ];
  }
}

/** How many bytes of history the nodes can still store, each byte on all of its replicas. */
export function roomBytes(
  { nodes }: Pick<CapacityView, 'nodes'>,
  shards: number,
  retentionBytes = 0,
): number {
  const rooms = nodes.flatMap(({ now }) => {
    if (now === null || now.replicas === 0) return [];
    const limitBytes = Math.min(
      diskShareMax * now.diskLimitBytes,
      retentionBytes || Number.POSITIVE_INFINITY,
    );
    return (limitBytes - now.diskBytes) / (now.replicas / shards);
  });
  return Math.max(0, Math.min(...rooms));
}

/** The part of a server's blocks that lies within `missing` and the retention, if its samples are spread evenly over time. */
export function neededBytes(
  { bytes, oldestMs }: SourceSize,
  missing: Range,
  retentionMs: number,
  nowMs: number,
): number {
  const fromMs = Math.max(oldestMs, missing.minMs, retentionMs > 0 ? nowMs - retentionMs : 0);
  return fromMs < missing.maxMs ? (bytes * (missing.maxMs - fromMs)) / (nowMs - oldestMs) : 0;
}

/**
 * The import skips samples that are older than the retention. An operator who has set a short retention has chosen that.
 * One who has forgotten Prometheus' retention flag has not, and would notice only after deleting Prometheus' files.
 */
export const forgottenRetention = (ageMs: number, retentionMs: number): string =>
  `Prometheus has ${Math.floor(ageMs / dayMs)} days of history, but the cluster keeps only the default of ${retentionMs / dayMs} days. ` +
  "Set --storage.tsdb.retention.time on every node to Prometheus' retention. A forced takeover skips the older samples";

export const lostHistory = (loss: string, isActive: boolean): string =>
  `${loss}. Restore its data directory, or ${isActive ? 'stop it and accept the gap with "torchring cluster gaps"' : 'go ahead without that history with "torchring cluster take-over"'}`;

const gigabytes = (bytes: number): string => `${Number((bytes / 1e9).toPrecision(3))} GB`;

export const lackOfRoom = (needed: number, room: number): string =>
  `The history needs about ${gigabytes(needed)}, but the nodes' disks and --storage.tsdb.retention.size leave room for ${gigabytes(room)}`;
