/** Carries single attempts at a notification to other nodes, and makes those of other nodes. The leader decides and records. */
import {
  type LateSend,
  lateSend,
  type Notifiers,
  NotifyError,
  type NotifyPeers,
  type NotifyRequest,
} from '../../alerts/alertmanager/index.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import { type Clock, CodedError, clockToleranceMs, errorText } from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';

interface Attempt {
  readonly request: NotifyRequest;
  readonly sentAtMs: number;
}

interface Result {
  readonly isMade: boolean;
  readonly receiverData: Record<string, string>;
  readonly failure?: Pick<NotifyError, 'reason' | 'retry' | 'message' | 'retryAfterMs' | 'isUnanswered'>;
}

/** The leader cancels the call when the notification ends. */
const attemptCall: ControlCall<Attempt, Result> = controlCall('attemptNotification', {
  deadlineMs: 15 * 60_000,
  isCommand: true,
});
/** A peer that was paused for longer must not send what the leader has since given to another. */
const startWithinMs = 1_000 + clockToleranceMs;

interface Deps {
  readonly cluster: ClusterParts<'nodeId' | 'members' | 'health'>;
  readonly calls: Calls;
  readonly clock: Clock;
}

export class PeerAttempts implements NotifyPeers {
  readonly #deps: Deps;
  #serving = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get isSending(): boolean {
    return this.#serving > 0;
  }

  /** Demoted nodes come last. */
  list(): string[] {
    const { cluster } = this.#deps;
    const { demoted } = cluster.health;
    return cluster.members
      .all()
      .flatMap(({ state, meta }) => (state === 'alive' && meta.id !== cluster.nodeId ? meta.id : []))
      .sort()
      .sort((a, b) => Number(demoted.includes(a)) - Number(demoted.includes(b)));
  }

  async attempt(
    peer: string,
    request: NotifyRequest,
    signal: AbortSignal,
    receiverData: Record<string, string>,
  ): Promise<boolean> {
    const { calls, clock } = this.#deps;
    let result: Result;
    try {
      result = await calls.node(
        peer,
        attemptCall,
        { request: { ...request, receiverData }, sentAtMs: clock.nowMs() },
        { signal },
      );
    } catch (cause) {
      if (cause instanceof CodedError && cause.code === 'unknown_call') return false;
      const message = `request failed: ${errorText(signal.reason ?? cause)} (on ${peer})`;
      throw new NotifyError('other', true, message, { cause, isUnanswered: true });
    }
    for (const key of Object.keys(receiverData)) delete receiverData[key];
    Object.assign(receiverData, result.receiverData);
    const { isMade, failure } = result;
    if (failure === undefined) return isMade;
    throw new NotifyError(failure.reason, failure.retry, `${failure.message} (on ${peer})`, failure);
  }

  /** `notifiers` returns undefined while this node must not send. */
  serve(notifiers: () => Notifiers | undefined, reportLate: (send: LateSend) => void): void {
    const { calls, clock } = this.#deps;
    calls.handle(attemptCall, async ({ request, sentAtMs }, { signal }) => {
      const { receiverData = {} } = request;
      if (clock.nowMs() - sentAtMs > startWithinMs) return { isMade: false, receiverData };
      this.#serving++;
      try {
        return { isMade: (await notifiers()?.attempt(request, signal, receiverData)) === true, receiverData };
      } catch (error) {
        if (!(error instanceof NotifyError)) throw error;
        const { reason, retry, message, retryAfterMs, isUnanswered } = error;
        return {
          isMade: true,
          receiverData,
          failure: { reason, retry, message, retryAfterMs, isUnanswered },
        };
      } finally {
        this.#serving--;
        if (clock.nowMs() - sentAtMs > startWithinMs) reportLate(lateSend(request.intent, clock.nowMs()));
      }
    });
  }
}
