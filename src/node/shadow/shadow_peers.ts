/**
 * Runs on a node with `--shadow`, and finds the members that run without it. Such a cluster sends only a part of its
 * alerts and samples. A missed page is worse than a duplicate, so this node also passes the leadership to one of them.
 */

import type { ClusterParts, Member } from '../../cluster/index.ts';
import { type Clock, errorText, type Logger, type Problem, type Timer } from '../../lib/base/index.ts';

const checkIntervalMs = 5_000;

interface Deps {
  readonly cluster: ClusterParts<'admin' | 'members' | 'nodeId' | 'raft'>;
  /** Rejects if the node does not respond. */
  readonly hasShadowFlag: (nodeId: string) => Promise<boolean>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Flags change only with a restart. */
const processOf = ({ meta }: Member): string => `${meta.id}/${meta.startedAtMs}`;

export class ShadowPeers {
  readonly #deps: Deps;
  /** Whether a live peer has the flag, by process. */
  #flags = new Map<string, boolean>();
  #timer: Timer | undefined;
  #isChecking = false;
  #isStopped = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  #peers(): Member[] {
    const { cluster } = this.#deps;
    return cluster.members.all().filter(({ state, meta }) => state === 'alive' && meta.id !== cluster.nodeId);
  }

  #sending(): string[] {
    return this.#peers()
      .filter((member) => this.#flags.get(processOf(member)) === false)
      .map(({ meta }) => meta.id)
      .sort();
  }

  /** Repeats itself until stopped. Never rejects. */
  async check(): Promise<void> {
    if (this.#isChecking || this.#isStopped) return;
    this.#isChecking = true;
    this.#timer?.cancel();
    const asked = await Promise.allSettled(
      this.#peers().map(async (member) => [processOf(member), await this.#hasFlag(member)] as const),
    );
    this.#flags = new Map(asked.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : [])));
    await this.#passLeadership();
    this.#isChecking = false;
    if (!this.#isStopped) this.#timer = this.#deps.clock.after(checkIntervalMs, () => void this.check());
  }

  async #hasFlag(member: Member): Promise<boolean> {
    return this.#flags.get(processOf(member)) ?? this.#deps.hasShadowFlag(member.meta.id);
  }

  async #passLeadership(): Promise<void> {
    const { cluster, log } = this.#deps;
    const to = this.#sending().find((id) => cluster.raft.group()?.voters.includes(id));
    if (to === undefined || !cluster.raft.isLeader()) return;
    log.warn({ to }, 'Passing the leadership to a node without --shadow, which will send notifications');
    await cluster.admin
      .transferLeadership(to)
      .catch((error: unknown) =>
        log.warn({ err: errorText(error) }, 'Failed to pass the leadership; retrying'),
      );
  }

  problems(): Problem[] {
    const sending = this.#sending();
    if (sending.length === 0) {
      const message = 'Shadow mode: notifications, alerts, remote write and traces are not sent';
      return [{ code: 'shadow_mode', severity: 'warning', message }];
    }
    const message = `This node runs with --shadow, but not ${sending.join(', ')}: only a part of the alerts and remote write samples is sent`;
    return [{ code: 'shadow_mismatch', severity: 'error', message }];
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
