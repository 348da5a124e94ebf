/**
 * The attempts at one notification. One that is overdue counts as failed, so that another node tries, but stays open:
 * the receiver may just be slow, and may drop a request whose connection closes.
 */
import type { Clock } from '../../../lib/base/index.ts';
import { NotifyError, toNotifyError } from '../errors.ts';
import type { Senders } from './senders.ts';

/** Three Alertmanagers with the default `--cluster.peer-timeout` send at the same times, and as often. */
export const overdueMs = 15_000;
const openMax = 3;

/** Resolves with false if the node cannot make an attempt at all. */
type Attempt = (node: string) => Promise<boolean>;
type Result = boolean | NotifyError;

interface Deps {
  readonly senders: Senders;
  readonly clock: Clock;
  /** No further attempt starts. */
  readonly signal: AbortSignal;
  /** No further attempt starts beside an open one. */
  readonly stop?: AbortSignal | undefined;
  readonly onOverdue?: (error: NotifyError) => void;
}

export class Attempts {
  readonly #attempt: Attempt;
  readonly #deps: Deps;
  readonly #open = new Map<string, Promise<Result>>();
  /** The nodes on which a retry is of no use. */
  readonly #spent = new Set<string>();
  readonly #delivered = new AbortController();
  #last: string | undefined;
  #refusal: NotifyError | undefined;
  #isFinal = false;

  constructor(attempt: Attempt, deps: Deps) {
    this.#attempt = attempt;
    this.#deps = deps;
  }

  /** Aborted when an attempt succeeds, which an overdue one may do between two calls of `next`. */
  get delivered(): AbortSignal {
    return this.#delivered.signal;
  }

  /** Resolves when the notification is delivered. Rejects with the NotifyError that ends it or calls for a pause. */
  async next(): Promise<void> {
    while (!this.delivered.aborted) {
      this.#deps.signal.throwIfAborted();
      const node = this.#choose();
      if (node !== undefined) this.#open.set(node, this.#run(node));
      else if (this.#open.size === 0) throw this.#refusal;
      const result = await this.#nextResult(node);
      if (result instanceof NotifyError && (result.retry || this.#deps.signal.aborted)) throw result;
    }
  }

  /** Waits for the open attempts. Resolves with whether the notification is delivered. */
  async finish(): Promise<boolean> {
    while (this.#open.size > 0 && !this.delivered.aborted) await Promise.race(this.#open.values());
    return this.delivered.aborted;
  }

  #choose(): string | undefined {
    const { senders, stop } = this.#deps;
    if (this.#isFinal || this.#open.size >= (stop?.aborted ? 1 : openMax)) return undefined;
    return senders.choose((node) => !this.#spent.has(node) && !this.#open.has(node), this.#last);
  }

  /** False when the attempt that has just started is overdue. */
  #nextResult(started: string | undefined): Promise<Result> {
    const { senders, clock, onOverdue } = this.#deps;
    if (started === undefined) return Promise.race(this.#open.values());
    const overdue = Promise.withResolvers<false>();
    const timer = clock.after(overdueMs, () => {
      const error = new NotifyError('other', true, `no response within ${overdueMs / 1000} s`, {
        isUnanswered: true,
      });
      senders.failed(started, error, overdueMs);
      onOverdue?.(error);
      overdue.resolve(false);
    });
    return Promise.race([...this.#open.values(), overdue.promise]).finally(() => timer.cancel());
  }

  async #run(node: string): Promise<Result> {
    const { senders, clock } = this.#deps;
    const startMs = clock.monotonicMs();
    this.#last = node;
    const result = await this.#attempt(node).catch(toNotifyError);
    this.#open.delete(node);
    if (this.delivered.aborted) return true;
    if (result === true) {
      senders.delivered(node);
      this.#delivered.abort();
    } else if (result === false) this.#spent.add(node);
    else if (!senders.failed(node, result, clock.monotonicMs() - startMs)) {
      this.#isFinal = true;
      this.#refusal = result;
    } else if (!result.retry) {
      this.#spent.add(node);
      this.#refusal ??= result;
    }
    return result;
  }
}
