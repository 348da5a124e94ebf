/**
 * A leader without `--alertmanager.config.file` sends no notifications for the whole cluster. A node that has the file and
 * finds no dispatcher at the leader reports that, and asks for the leadership.
 */

import type { ClusterParts } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText, type Logger, type Problem } from '../../lib/base/index.ts';

interface Deps {
  readonly cluster: ClusterParts<'admin' | 'nodeId' | 'raft'>;
  readonly clock: Clock;
  readonly log: Logger;
}

const transferIntervalMs = 30_000;

const textOf = (leader: string): string =>
  `the leader, ${leader}, sends no notifications; check that it has --alertmanager.config.file`;

export class SilentLeader {
  readonly #deps: Deps;
  #leader: string | undefined;
  #transferredMs = Number.NEGATIVE_INFINITY;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Reports that the leader has had no dispatcher for the whole timeout of a post. Returns the error for the post. */
  found(leader: string): CodedError {
    const { cluster, clock, log } = this.#deps;
    this.#leader = leader;
    if (clock.monotonicMs() >= this.#transferredMs + transferIntervalMs) {
      this.#transferredMs = clock.monotonicMs();
      log.warn({ leader }, 'The leader sends no notifications; requesting the leadership for this node');
      cluster.admin
        .transferLeadership(cluster.nodeId)
        .catch((error: unknown) => log.warn({ err: errorText(error) }, 'Failed to take over the leadership'));
    }
    return new CodedError('no_leader', textOf(leader));
  }

  /** A leader has taken alerts. */
  clear(): void {
    this.#leader = undefined;
  }

  problems(): Problem[] {
    const leader = this.#leader;
    if (leader === undefined || leader !== this.#deps.cluster.raft.leader()) return [];
    return [
      { code: 'alert_leader_silent', severity: 'error', message: `Nobody is notified: ${textOf(leader)}` },
    ];
  }
}
