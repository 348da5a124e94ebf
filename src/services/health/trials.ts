/** Has nodes try one destination, to tell a fault of this node from one of the destination. */
import { type Clock, CodedError, delay, errorText, type Timer } from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';
import { runtimeErrorCodes } from '../../lib/runtime/index.ts';

export type WorkKind = 'discovery' | 'alertmanager' | 'remoteWrite' | 'bucket';

export interface Trial {
  readonly kind: WorkKind;
  readonly name: string;
}

/** As `OutsideWork.reaches`. */
export const trialCall: ControlCall<Trial, boolean> = controlCall('tryDestination', {
  deadlineMs: 30_000,
  isCommand: true,
});

/** A destination that fails at random fails this node and serves its peer so often in fewer than one of 4,000 cases. */
const alternations = 6;
const alternationMs = 300;
/** How long the other nodes get, once the fastest has had its response. */
const limitAfter = (tookMs: number): number => Math.ceil(3_000 + 4 * tookMs);

export interface Opinion {
  /** Sorted, and not empty. */
  readonly reachedBy: readonly string[];
  readonly limitMs: number;
}

export class Trials {
  readonly #self: string;
  readonly #calls: Pick<Calls, 'node'>;
  readonly #clock: Clock;
  readonly #stopped = new AbortController();

  constructor(self: string, calls: Pick<Calls, 'node'>, clock: Clock) {
    this.#self = self;
    this.#calls = calls;
    this.#clock = clock;
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Undefined if none of the peers reaches the destination. */
  async opinionOf(peers: readonly string[], trial: Trial): Promise<Opinion | undefined> {
    const startMs = this.#clock.monotonicMs();
    const late = new AbortController();
    const reachedBy: string[] = [];
    let limitMs = 0;
    let timer: Timer | undefined;
    const ask = async (peer: string): Promise<void> => {
      if (!(await this.#try(peer, trial, trialCall.deadlineMs, late.signal))) return;
      reachedBy.push(peer);
      limitMs ||= limitAfter(this.#clock.monotonicMs() - startMs);
      timer ??= this.#clock.after(limitMs, () => late.abort());
    };
    await Promise.allSettled(peers.map(ask));
    timer?.cancel();
    return reachedBy.length === 0 ? undefined : { reachedBy: reachedBy.sort(), limitMs };
  }

  /** Why this node gets no response. Undefined if it gets one, or no longer has the destination. */
  ownFailure(trial: Trial, limitMs: number): Promise<string | undefined> {
    return this.#try(this.#self, trial, limitMs).then(
      () => undefined,
      (error: unknown) =>
        error instanceof CodedError && error.code === runtimeErrorCodes.deadline
          ? `no response within ${Math.round(limitMs / 1000)} s`
          : errorText(error),
    );
  }

  /** As `ownFailure`, but only if this node fails and a peer succeeds every time that they take turns. */
  async confirmedFailure(trial: Trial, { reachedBy, limitMs }: Opinion): Promise<string | undefined> {
    const own: Promise<unknown>[] = [];
    const failures: (string | undefined)[] = [];
    for (let turn = 0; turn < alternations; turn++) {
      own.push(this.ownFailure(trial, limitMs).then((failure) => failures.push(failure)));
      await delay(this.#clock, alternationMs);
      if (failures.includes(undefined)) return undefined;
      const peer = reachedBy[turn % reachedBy.length] as string;
      if (!(await this.#try(peer, trial, limitMs).catch(() => false))) return undefined;
    }
    await Promise.all(own);
    return failures.includes(undefined) ? undefined : failures[0];
  }

  #try(node: string, { kind, name }: Trial, deadlineMs: number, ...signals: AbortSignal[]): Promise<boolean> {
    const signal = AbortSignal.any([this.#stopped.signal, ...signals]);
    return this.#calls.node(node, trialCall, { kind, name }, { deadlineMs, signal });
  }
}
