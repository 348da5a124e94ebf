/**
 * Decides whether a node without a leader may act on alerts. It may at once if no quorum can exist anywhere. If the
 * unreachable voters may have one they are probably paging, so it waits: it cannot tell a partition from their failure.
 */

import type { ClusterParts } from '../../cluster/index.ts';
import type { Clock, Problem, Timer } from '../../lib/base/index.ts';
import { formatDuration } from '../../lib/model/index.ts';

const probeIntervalMs = 1_000;

type Cluster = ClusterParts<'events' | 'raft' | 'health'>;

export class QuorumWatch {
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #listeners: (() => void)[] = [];
  readonly #unsubscribe: () => void;
  /** The current period without a leader. */
  #period: { sinceMs: number; mayAct: boolean; timer?: Timer } | undefined;

  constructor(cluster: Cluster, clock: Clock, delayMs: number) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#delayMs = delayMs;
    this.#unsubscribe = cluster.events.subscribe({
      onFrozen: (lacksQuorum) => {
        this.#period?.timer?.cancel();
        this.#period = lacksQuorum ? { sinceMs: clock.monotonicMs(), mayAct: false } : undefined;
        void this.#probe();
      },
    });
  }

  get mayActAlone(): boolean {
    return this.#period?.mayAct === true && this.#cluster.raft.leader() === undefined;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  problems(): Problem[] {
    if (this.#period?.mayAct !== false) return [];
    const message = `Alerting is suspended on this node because other nodes may have a quorum; it resumes after ${formatDuration(this.#delayMs)} without contact (--cluster.minority-alert-delay)`;
    return [{ code: 'alerting_suspended', severity: 'warning', message }];
  }

  stop(): void {
    this.#unsubscribe();
    this.#period?.timer?.cancel();
    this.#period = undefined;
  }

  async #probe(): Promise<void> {
    const period = this.#period;
    if (period === undefined) return;
    const probed = await this.#cluster.raft.proposer.probeQuorum();
    const verdict = this.#cluster.health.awaitsQuorum ? 'elsewhere' : probed;
    if (period !== this.#period) return;
    const nowMs = this.#clock.monotonicMs();
    if (verdict === 'elsewhere') period.sinceMs = nowMs;
    const hasWaited = period.mayAct || nowMs - period.sinceMs >= this.#delayMs;
    const mayAct = verdict === 'lost' || (verdict === 'unknown' && hasWaited);
    period.timer = this.#clock.after(probeIntervalMs, () => void this.#probe());
    if (mayAct === period.mayAct) return;
    period.mayAct = mayAct;
    for (const listener of this.#listeners) listener();
  }
}
