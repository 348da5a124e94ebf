/** The faults of a run, and when each ended. A warning or a failed query needs one of them as its cause. */
import type { Clock } from '../../../../src/lib/base/index.ts';

/** How long the cluster may take to get over a fault. */
const recoveryMs = 15_000;

const quorumFaults = /^(?!join|drain|bucket|stallDisk|stallStores|stallWorker|crashWorker)/;

/** The faults that can explain a message; the first matching entry counts. Planned moves and splits explain none. */
const explanations: readonly (readonly [message: RegExp, fault: RegExp])[] = [
  [/has no quorum|checked without a quorum/, quorumFaults],
  [/bucket(?! \(the replica is not in sync)|^results before/, /^bucket$/],
  [/disk damage/, /^(loseWalTail|loseTableBlock|flipBit|restoreCopy)$/],
  [/timed out|deadline/, /^(?!join|drain)/],
  [/./, /^(?!join|drain|bucket)/],
];

export class Causes {
  readonly #clock: Clock;
  readonly #faults: { readonly name: string; endedMs: number }[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async during(name: string, lasting: Promise<void>): Promise<void> {
    const fault = { name, endedMs: Number.POSITIVE_INFINITY };
    this.#faults.push(fault);
    await lasting;
    fault.endedMs = this.#clock.monotonicMs();
  }

  /** Whether such a fault has been in effect since then, on the monotonic clock. */
  has(kind: RegExp, sinceMs: number): boolean {
    return this.#faults.some(({ name, endedMs }) => endedMs >= sinceMs && kind.test(name));
  }

  mayCostQuorum(sinceMs: number): boolean {
    return this.has(quorumFaults, sinceMs);
  }

  explains(message: string, beganMs: number): boolean {
    const [, kind] = explanations.find(([pattern]) => pattern.test(message)) ?? [];
    return kind !== undefined && this.has(kind, beganMs - recoveryMs);
  }
}
