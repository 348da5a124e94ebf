/** While the policy has series limits: gives them to this node's workers and, on the leader, divides them among all workers. */
import type { LocalWorkers, QuotaReport } from '../../actors/index.ts';
import { type Clock, errorText, type Logger, type Timer } from '../../base/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';
import type { SeriesLimit } from '../../model/index.ts';
import type { Reports } from '../backends/reports.ts';
import { grantsFor } from './allowances.ts';
import { policyInForce } from './policy_agreement.ts';

const roundMs = 2_000;

interface Deps {
  readonly cluster: Pick<ClusterNode, 'nodeId' | 'keyed' | 'hasVersion' | 'leader' | 'members'>;
  readonly workers: Pick<LocalWorkers, 'running'>;
  readonly reports: Pick<Reports, 'ofNode'>;
  readonly clock: Clock;
  readonly log: Logger;
}

export class SeriesLimitRounds {
  readonly #deps: Deps;
  /** Those of this node's file. They apply until the cluster has a policy, as in the seconds after its bootstrap. */
  #own: readonly SeriesLimit[] = [];
  #timer: Timer | undefined;
  #isStopped = false;
  #isDividing = false;
  /** By node. They go out with the next round's request. */
  #grants = new Map<string, Record<string, [string, number][]>>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  configure(own: readonly SeriesLimit[] = []): void {
    this.#own = own;
    this.run();
  }

  /** To be called when the policy in force changes. */
  run(): void {
    const { cluster, workers, clock } = this.#deps;
    const inForce = policyInForce(cluster);
    const own = cluster.hasVersion('0.3') ? this.#own : [];
    const limits = inForce === undefined ? own : (inForce.policy.seriesLimits ?? []);
    if (this.#isStopped || (limits.length === 0 && this.#timer === undefined)) return;
    this.#timer?.cancel();
    this.#timer = limits.length === 0 ? undefined : clock.after(roundMs, () => this.run());
    for (const worker of workers.running) worker.tell({ type: 'seriesLimits', limits });
    if (limits.length > 0 && cluster.leader() === cluster.nodeId) void this.#divide(limits);
    else this.#grants.clear();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #divide(limits: readonly SeriesLimit[]): Promise<void> {
    if (this.#isDividing) return;
    this.#isDividing = true;
    const live = this.#deps.cluster.members().filter(({ state }) => state === 'alive' || state === 'suspect');
    const ofNodes = await Promise.all(
      live.map(async ({ meta: { id } }) => [id, await this.#exchange(id)] as const),
    );
    this.#isDividing = false;
    const grants = grantsFor(
      ofNodes.flatMap(([, reports]) => reports),
      JSON.stringify(limits),
    );
    this.#grants = new Map();
    if (grants.size === 0) return;
    for (const [node, reports] of ofNodes) {
      this.#grants.set(node, Object.fromEntries(reports.map(({ id }) => [id, grants.get(id) ?? []])));
    }
  }

  /** A node that does not respond keeps its allowances, and so do all others if it owns a shard. */
  async #exchange(node: string): Promise<QuotaReport[]> {
    const { reports, log } = this.#deps;
    try {
      return (await reports.ofNode(node, 'seriesQuotas', {
        grants: this.#grants.get(node) ?? {},
      })) as QuotaReport[];
    } catch (error) {
      log.debug({ node, err: errorText(error) }, 'Failed to get the series counts of a node; retrying');
      return [];
    }
  }
}
