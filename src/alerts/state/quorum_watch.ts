/**
 * Decides whether a node without a leader may act on alerts. It may at once if no quorum can exist anywhere. If the
 * unreachable voters may have one they are probably paging, so it waits: it cannot tell a partition from their failure.
 */

import type { ClusterParts, QuorumVerdict } from '../../cluster/index.ts';
import type { Clock, Problem } from '../../lib/base/index.ts';
import { formatDuration } from '../../lib/model/index.ts';

type Cluster = ClusterParts<'events' | 'raft' | 'minority'>;

export class QuorumWatch {
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  readonly #delayMs: number;
  readonly #listeners: (() => void)[] = [];
  readonly #unsubscribes: readonly (() => void)[];
  /** The current period without a leader. */
  #period: { sinceMs: number; mayAct: boolean; isLost?: boolean } | undefined;

  constructor(cluster: Cluster, clock: Clock, delayMs: number) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#delayMs = delayMs;
    const onFrozen = (lacksQuorum: boolean): void => {
      this.#period = lacksQuorum ? { sinceMs: clock.monotonicMs(), mayAct: false } : undefined;
    };
    this.#unsubscribes = [
      cluster.events.subscribe({ onFrozen }),
      cluster.minority.onProbe((verdict) => this.#decide(verdict)),
    ];
  }

  get mayActAlone(): boolean {
    return this.#period?.mayAct === true && this.#cluster.raft.leader() === undefined;
  }

  /** Whether every probe since the loss of the quorum has shown that the other voters have none either. */
  get isLostEverywhere(): boolean {
    return this.#period?.isLost === true;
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
    for (const unsubscribe of this.#unsubscribes) unsubscribe();
    this.#period = undefined;
  }

  #decide(verdict: QuorumVerdict): void {
    const period = this.#period;
    if (period === undefined) return;
    const nowMs = this.#clock.monotonicMs();
    if (verdict === 'elsewhere') period.sinceMs = nowMs;
    const hasWaited = period.mayAct || nowMs - period.sinceMs >= this.#delayMs;
    const mayAct = verdict === 'unknown' ? hasWaited : verdict !== 'elsewhere';
    const isLost = verdict === 'lost' && period.isLost !== false;
    const isNews = mayAct !== period.mayAct || isLost !== this.isLostEverywhere;
    period.mayAct = mayAct;
    period.isLost = isLost;
    if (!isNews) return;
    for (const listener of this.#listeners) listener();
  }
}
