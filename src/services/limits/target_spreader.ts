/**
 * Commits a placement rule for the job of a target that is much larger than the others. Rules are never
 * removed, so they cannot flap.
 */
import { type LargeTarget, largeTargetsCall } from '../../actors/index.ts';
import { neverMs, putJson } from '../../alerts/state/index.ts';
import { type ClusterParts, type EntryUpdate, spreadKey, spreadRules } from '../../cluster/index.ts';
import {
  type Clock,
  errorText,
  type Logger,
  type MemoryUse,
  repeat,
  roomFor,
  type Timer,
  unlimitedMemory,
} from '../../lib/base/index.ts';
import type { Calls } from '../../lib/calls/index.ts';
import { compileScope } from '../../lib/model/index.ts';
import type { Policy } from '../../storage/policy/index.ts';
import { policyInForce } from './policy_agreement.ts';

const intervalMs = 15_000;
const rulesMax = 100;
/** A target is spread if it is at least this fraction of what a node would own in an even cluster. */
const nodeShareMin = 1 / 4;
/** The series exist twice until the head is flushed. That must not bring the node near its memory limit. */
const seriesBytes = 1_000;

interface Deps {
  readonly cluster: ClusterParts<'members' | 'raft' | 'shards'>;
  readonly calls: Pick<Calls, 'here'>;
  readonly flags: { readonly clusterReplicationFactor: number };
  readonly memory: MemoryUse | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Why the target cannot be spread, if there is a reason. */
export function obstacleOf(target: LargeTarget, policy: Policy, freeBytes: number): string | undefined {
  if (target.labels.length === 0) return 'none of its labels has enough values';
  // All series of the job would count as new in their new shards, and a series limit could refuse them.
  const limits = compileScope((policy.seriesLimits ?? []).map(({ match }) => match));
  if (limits.some((matchers) => matchers.every((one) => one.name !== 'job' || one.matches(target.job))))
    return 'a series limit may apply to its job';
  return target.series * seriesBytes > freeBytes ? 'the node lacks the memory to move it' : undefined;
}

export class TargetSpreader {
  readonly #deps: Deps;
  /** Jobs that have been warned about. */
  readonly #warned = new Set<string>();
  readonly #timer: Timer;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#timer = repeat(deps.clock, intervalMs, () => this.#run());
  }

  stop(): void {
    this.#timer.cancel();
  }

  async #run(): Promise<void> {
    const { cluster, log } = this.#deps;
    try {
      const updates = await this.#updates();
      if (updates.length > 0) await cluster.raft.propose({ kind: 'updateEntries', updates });
    } catch (error) {
      log.debug({ err: errorText(error) }, 'Failed to look for large targets; retrying');
    }
  }

  async #updates(): Promise<EntryUpdate[]> {
    const { cluster, calls, flags, memory = unlimitedMemory, log } = this.#deps;
    const table = cluster.shards.table();
    if (table === undefined || cluster.shards.isProvisional) return [];
    const policy = policyInForce(cluster.raft)?.policy ?? {};
    const made = spreadRules(cluster.raft.keyed('policy').entries());
    if (policy.spreadsTargets === false)
      return made.map(({ job }) => ({ space: 'policy', remove: spreadKey(job) }));
    const members = cluster.members
      .committed()
      .filter(({ role, status }) => role === 'node' && status === 'active');
    const alive = cluster.members.all().filter(({ state }) => state === 'alive');
    // Until every member has the rule, queries are not pushed down.
    if (!members.every(({ id }) => alive.some(({ meta }) => meta.id === id))) return [];
    const nodes = members.length;
    // Otherwise every node has every series anyway.
    if (nodes <= flags.clusterReplicationFactor || made.length >= rulesMax) return [];
    const placed = [...made, ...(table.placement?.jobs ?? [])].filter(({ labels }) => labels.length > 0);
    for (const target of await calls.here(largeTargetsCall, undefined)) {
      const { job, instance, series, labels } = target;
      const perNode = (series + target.usualShardSeries * table.shards.length) / nodes;
      if (placed.some((rule) => rule.job === job) || series < perNode * nodeShareMin) continue;
      const reason = obstacleOf(target, policy, roomFor('spare', memory));
      if (reason === undefined) {
        log.info({ job, instance, series, labels }, 'Spreading the job of a large target over all shards');
        return [putJson('policy', spreadKey(job), labels, neverMs)];
      }
      if (this.#warned.has(job) || this.#warned.size >= rulesMax) continue;
      this.#warned.add(job);
      log.warn(
        { job, instance, series, reason },
        'A large target stays in one shard; placement_labels spreads it',
      );
    }
    return [];
  }
}
