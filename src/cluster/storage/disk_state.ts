/**
 * Whether this node's disk takes writes. While the Raft log cannot be written, the node keeps following the leader in
 * memory, so that it can serve queries by the current table, but it acknowledges no entry and casts no vote.
 */

import {
  type Clock,
  type Logger,
  Problems,
  type Registry,
  repeat,
  type Timer,
} from '../../lib/base/index.ts';
import type { Member } from '../gossip/types.ts';
import type { ClusterStorage } from './level_storage.ts';

const checkMs = 1_000;
const code = 'raft_log_unwritable';

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
  /** Tells the other members. */
  readonly announce: (isDiskFull: boolean) => void;
}

/** The nodes whose disks are not full; all of them when every disk is. */
export function withRoom(ids: readonly string[], members: readonly Member[]): readonly string[] {
  const roomy = ids.filter((id) => !members.some(({ meta }) => meta.id === id && meta.isDiskFull));
  return roomy.length > 0 ? roomy : ids;
}

export class DiskState {
  readonly #deps: Deps;
  #areStoresWritable = true;
  #isLogWritable = true;
  #isAnnounced = false;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Retries the writes that the disk has refused. */
  watch(storage: ClusterStorage): void {
    const { writer } = storage;
    if (writer === undefined || this.#isStopped) return;
    this.#setLogFailure(writer.failure);
    this.#timer = repeat(this.#deps.clock, checkMs, async (signal) => {
      await writer.retry();
      if (!signal.aborted) this.#setLogFailure(writer.failure);
    });
  }

  setStoresWritable(areWritable: boolean): void {
    this.#areStoresWritable = areWritable;
    this.#announce();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #setLogFailure(failure: string | undefined): void {
    if (this.#isLogWritable === (failure === undefined)) return;
    const { log, registry } = this.#deps;
    this.#isLogWritable = failure === undefined;
    if (failure === undefined) {
      log.info('Raft log writes recovered');
      Problems.of(registry).clear(code);
    } else {
      const message =
        'Failed to write the Raft log; this node does not vote until the disk takes writes again';
      log.error({ err: failure }, message);
      Problems.of(registry).report({ code, severity: 'error', message });
    }
    this.#announce();
  }

  #announce(): void {
    const isDiskFull = !this.#areStoresWritable || !this.#isLogWritable;
    if (isDiskFull === this.#isAnnounced || this.#isStopped) return;
    this.#isAnnounced = isDiskFull;
    this.#deps.announce(isDiskFull);
  }
}
