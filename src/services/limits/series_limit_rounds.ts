/** While the policy has series limits: gives them to this node's workers and, on the leader, divides them among all workers. */
import { isDeepStrictEqual } from 'node:util';
import { type LocalWorkers, type QuotaReport, seriesQuotasCall } from '../../actors/index.ts';
import { type ClusterParts, isLiving } from '../../cluster/index.ts';
import { type Clock, errorText, type Logger, type Timer } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/calls/index.ts';
import type { SeriesLimit } from '../../lib/model/index.ts';
import type { Grant } from '../../storage/tsdb/index.ts';
import { areComplete, grantsFor } from './allowances.ts';
import { listedGroups, listUpdates } from './listed_groups.ts';
import { policyInForce } from './policy_agreement.ts';

const roundMs = 2_000;

interface Deps {
  readonly cluster: ClusterParts<'members' | 'nodeId' | 'raft' | 'shards'>;
  readonly workers: Pick<LocalWorkers, 'running'>;
  readonly calls: Pick<Calls, 'node'>;
  readonly clock: Clock;
  readonly log: Logger;
}

export class SeriesLimitRounds {
  readonly #deps: Deps;
  /** Those of this node's file. They apply until the cluster has a policy, as in the seconds after its bootstrap. */
  #own: readonly SeriesLimit[] = [];
  /** Those of the last round. */
  #limits: readonly SeriesLimit[] = [];
  #timer: Timer | undefined;
  #isStopped = false;
  #isDividing = false;
  /** By node. They go out with the next round's request. */
  #grants = new Map<string, Record<string, Grant[]>>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  configure(own: readonly SeriesLimit[] = []): void {
    this.#own = own;
    this.run();
  }

  /** To be called when the policy's entries change. Only other limits start a round at once, since a round may commit one. */
  run(isDue = false): void {
    const { cluster, workers, clock } = this.#deps;
    const inForce = policyInForce(cluster.raft);
    const limits = inForce === undefined ? this.#own : (inForce.policy.seriesLimits ?? []);
    if (this.#isStopped || (limits.length === 0 && this.#limits.length === 0)) return;
    const fullGroups = listedGroups(cluster.raft, 'full');
    for (const worker of workers.running) worker.tell({ type: 'seriesLimits', limits, fullGroups });
    if (!isDue && isDeepStrictEqual(limits, this.#limits)) return;
    this.#limits = limits;
    this.#timer?.cancel();
    this.#timer = limits.length === 0 ? undefined : clock.after(roundMs, () => this.run(true));
    if (limits.length > 0 && cluster.raft.leader() === cluster.nodeId) void this.#divide(limits);
    else this.#grants.clear();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #divide(limits: readonly SeriesLimit[]): Promise<void> {
    if (this.#isDividing) return;
    this.#isDividing = true;
    const live = this.#deps.cluster.members.all().filter(({ state }) => isLiving(state));
    const ofNodes = await Promise.all(
      live.map(async ({ meta: { id } }) => [id, await this.#exchange(id)] as const),
    );
    this.#isDividing = false;
    this.#grants = new Map();
    const all = ofNodes.flatMap(([, reports]) => reports);
    if (!areComplete(all, JSON.stringify(limits), this.#deps.cluster.shards.table()?.shards.length ?? 0))
      return;
    const grants = grantsFor(all);
    for (const [node, reports] of ofNodes) {
      this.#grants.set(node, Object.fromEntries(reports.map(({ id }) => [id, grants.get(id) ?? []])));
    }
    await this.#commitLists(all);
  }

  /** They are in Raft so that a worker knows them before it owns a shard, and so that alerts outlast a leader. */
  async #commitLists(reports: readonly QuotaReport[]): Promise<void> {
    const { cluster, log } = this.#deps;
    const updates = listUpdates(cluster.raft, reports);
    if (updates.length === 0) return;
    try {
      await cluster.raft.propose({ kind: 'updateEntries', updates });
    } catch (error) {
      log.debug(
        { err: errorText(error) },
        'Failed to commit the groups that are at a series limit; retrying',
      );
    }
  }

  /** A node that does not respond keeps its allowances, and so do all others if it owns a shard. */
  async #exchange(node: string): Promise<QuotaReport[]> {
    const { calls, log } = this.#deps;
    try {
      return await calls.node(node, seriesQuotasCall, { grants: this.#grants.get(node) ?? {} });
    } catch (error) {
      log.debug({ node, err: errorText(error) }, 'Failed to get the series counts of a node; retrying');
      return [];
    }
  }
}
