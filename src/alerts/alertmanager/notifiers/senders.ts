/** Chooses the node that makes each attempt for one integration. See docs/design/health.md. */
import type { Clock } from '../../../lib/base/index.ts';
import { type NotifyError, toNotifyError } from '../errors.ts';

/** This node, in the place of a peer's name. */
export const here = '';

/** For so long after its own failure, this node leaves the first attempts to a peer. */
const detourMs = 5 * 60_000;
const listedMs = 30 * 60_000;
/** A single failure may only mean that the receiver was restarting. */
const listedFromFailures = 2;

/** Resolves with false if the node cannot make an attempt at all. */
type Attempt = (node: string) => Promise<boolean>;

export class Senders {
  readonly #peers: () => readonly string[];
  readonly #clock: Clock;
  #current = here;
  /** The node that last got through. */
  #proven = here;
  /** This node's latest failure, unless the receiver has responded to it since. */
  #own: { readonly atMs: number; readonly message: string } | undefined;
  /** This node's failures since any peer's. */
  #failuresInRow = 0;
  #isConfirmed = false;

  constructor(peers: () => readonly string[], clock: Clock) {
    this.#peers = peers;
    this.#clock = clock;
  }

  /** Set while a peer delivers what this node cannot. */
  get detour(): { readonly peer: string; readonly failure: string } | undefined {
    if (this.#own === undefined || !this.#isConfirmed || this.#failedAgoMs > listedMs) return undefined;
    return { peer: this.#proven, failure: this.#own.message };
  }

  get #failedAgoMs(): number {
    return this.#clock.monotonicMs() - (this.#own?.atMs ?? Number.NEGATIVE_INFINITY);
  }

  /** Returns the function that makes the next attempt at one notification. Attempts never overlap. */
  attempts(attempt: Attempt, signal: AbortSignal): () => Promise<void> {
    /** The nodes on which a retry is of no use. */
    const spent = new Set<string>();
    let final: NotifyError | undefined;
    return async () => {
      for (let node = this.#choose(spent); node !== undefined; node = this.#choose(spent)) {
        try {
          if (await attempt(node)) return this.#delivered(node);
        } catch (cause) {
          const error = toNotifyError(cause);
          if (!this.#passesOn(node, error) || error.retry || signal.aborted) throw error;
          final ??= error;
        }
        spent.add(node);
      }
      throw final;
    };
  }

  #choose(spent: ReadonlySet<string>): string | undefined {
    if (this.#failedAgoMs > detourMs) this.#current = here;
    if (this.#current === here && !spent.has(here)) return here;
    const node = this.#from(this.#current).find((one) => !spent.has(one));
    this.#current = node ?? this.#proven;
    return node;
  }

  /** All nodes in turn. */
  #from(first: string): string[] {
    const nodes = [here, ...this.#peers()];
    const at = Math.max(0, nodes.indexOf(first));
    return [...nodes.slice(at), ...nodes.slice(0, at)];
  }

  #delivered(node: string): void {
    this.#current = node;
    this.#proven = node;
    if (node === here) this.#respondedHere();
    else this.#isConfirmed ||= this.#failuresInRow >= listedFromFailures;
  }

  #respondedHere(): void {
    this.#own = undefined;
    this.#failuresInRow = 0;
    this.#isConfirmed = false;
  }

  /** A refusal is an answer, except to a peer that has never got through: the receiver may not admit its address. */
  #passesOn(node: string, { isUnanswered, retryAfterMs, message, reason, retry }: NotifyError): boolean {
    if (node === here && isUnanswered) this.#own = { atMs: this.#clock.monotonicMs(), message };
    else if (node === here) this.#respondedHere();
    // After a redirect, the receiver may have acted on the request.
    const isFinal = retryAfterMs !== undefined || (reason === 'other' && !retry);
    if (!isUnanswered && (node === here || node === this.#proven || isFinal)) return false;
    if (this.#current === node) {
      const [, next = here] = this.#from(node);
      this.#current = node === here && this.#peers().includes(this.#proven) ? this.#proven : next;
    }
    if (this.#proven === node) [this.#proven, this.#isConfirmed] = [here, false];
    this.#failuresInRow = node === here ? this.#failuresInRow + 1 : 0;
    return true;
  }
}
