/** Chooses the node that makes each attempt for one integration. See docs/design/health.md. */
import type { Clock } from '../../../lib/base/index.ts';
import { NotifyError } from '../errors.ts';

/** This node, in the place of a peer's name. */
export const here = '';

/** For so long after its own failure, this node leaves the first attempts to a peer. */
const detourMs = 5 * 60_000;
const listedMs = 30 * 60_000;
/** A single failure may only mean that the receiver was restarting, unless it took this long. */
const listedFrom = { failures: 2, tookMs: 9_000 } as const;

export class Senders {
  readonly #peers: () => readonly string[];
  readonly #clock: Clock;
  #current = here;
  /** The node that last got through. */
  #proven = here;
  /** This node's latest failure, unless it has got through since. */
  #own: { readonly atMs: number; readonly message: string } | undefined;
  /** This node's failures since any peer's. */
  #failuresInRow = 0;
  #isConfirmed = false;
  /** The `Retry-After` that ends last, whichever node got it. */
  #wait: { readonly untilMs: number; readonly refusal: NotifyError } | undefined;

  constructor(peers: () => readonly string[], clock: Clock) {
    this.#peers = peers;
    this.#clock = clock;
  }

  /** Set while a peer delivers what this node cannot. */
  get detour(): { readonly peer: string; readonly failure: string } | undefined {
    if (this.#own === undefined || !this.#isConfirmed || this.#failedAgoMs > listedMs) return undefined;
    return { peer: this.#proven, failure: this.#own.message };
  }

  /** Set during a `Retry-After`: the service's refusal, with the time that is left. */
  get refusal(): NotifyError | undefined {
    const retryAfterMs = (this.#wait?.untilMs ?? 0) - this.#clock.monotonicMs();
    if (this.#wait === undefined || retryAfterMs <= 0) return undefined;
    return new NotifyError(this.#wait.refusal.reason, true, this.#wait.refusal.message, { retryAfterMs });
  }

  get #failedAgoMs(): number {
    return this.#clock.monotonicMs() - (this.#own?.atMs ?? Number.NEGATIVE_INFINITY);
  }

  /** `last` has just failed, and is chosen only if no other node is left. */
  choose(isUsable: (node: string) => boolean, last: string | undefined): string | undefined {
    if (this.#failedAgoMs > detourMs) this.#current = here;
    const nodes = this.#from(this.#current).filter(isUsable);
    const node = nodes.find((one) => one !== last) ?? nodes[0];
    this.#current = node ?? this.#proven;
    return node;
  }

  /** All nodes in turn. */
  #from(first: string): string[] {
    const nodes = [here, ...this.#peers()];
    const at = Math.max(0, nodes.indexOf(first));
    return [...nodes.slice(at), ...nodes.slice(0, at)];
  }

  delivered(node: string): void {
    this.#current = node;
    this.#proven = node;
    if (node === here) this.#respondedHere();
    else this.#isConfirmed ||= this.#failuresInRow >= listedFrom.failures;
  }

  #respondedHere(): void {
    this.#own = undefined;
    this.#failuresInRow = 0;
    this.#isConfirmed = false;
  }

  /** Returns whether another node may do better. */
  failed(node: string, error: NotifyError, tookMs: number): boolean {
    if (this.#isFinal(node, error)) {
      if (node === here) this.#respondedHere();
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    const untilMs = nowMs + (error.retryAfterMs ?? 0);
    if (untilMs > Math.max(nowMs, this.#wait?.untilMs ?? nowMs)) this.#wait = { untilMs, refusal: error };
    this.#passOn(node);
    if (node !== here) this.#failuresInRow = 0;
    else {
      this.#own = { atMs: nowMs, message: error.message };
      // A flaky receiver fails two attempts in a row by chance, so its errors say nothing about this node's route.
      if (!error.isUnanswered) this.#failuresInRow = 0;
      else this.#failuresInRow += tookMs >= listedFrom.tookMs ? listedFrom.failures : 1;
    }
    return true;
  }

  /**
   * A refusal is final, except for a peer that has never got through: the receiver may not admit its address. After a
   * redirect, the receiver may have acted on the request.
   */
  #isFinal(node: string, { isUnanswered, retry, reason }: NotifyError): boolean {
    return !isUnanswered && !retry && (node === here || node === this.#proven || reason === 'other');
  }

  #passOn(node: string): void {
    if (this.#current === node) {
      const [, next = here] = this.#from(node);
      this.#current = node === here && this.#peers().includes(this.#proven) ? this.#proven : next;
    }
    if (this.#proven === node) [this.#proven, this.#isConfirmed] = [here, false];
  }
}
