/** One WAL segment. Its database is open only while it is written or read. */
import type { Clock, Timer } from '../../../lib/base/index.ts';
import type { StoreEngine } from '../engine.ts';
import { StoreError, storeErrorCodes } from '../errors.ts';
import { KeySpans } from './key_spans.ts';

/** A replay or a scrub reads a segment once for each shard. */
const idleMsDefault = 30_000;

export class Segment {
  readonly number: number;
  keys: KeySpans = new KeySpans();
  /** When it was created or found, on the monotonic clock. */
  sinceMs: number;
  readonly #clock: Clock;
  #engine: Promise<StoreEngine> | undefined;
  #closed: Promise<void> = Promise.resolve();
  #isEnded = false;
  #users = 0;
  #idle: Timer | undefined;
  #onUnused: (() => void) | undefined;

  constructor(number: number, clock: Clock) {
    this.number = number;
    this.#clock = clock;
    this.sinceMs = clock.monotonicMs();
  }

  /** Keeps the segment on the disk until `leave`. */
  enter(): void {
    this.#users++;
    this.#idle?.cancel();
  }

  leave(idleMs: number = idleMsDefault): void {
    if (--this.#users > 0 || this.#isEnded) return;
    if (this.#onUnused !== undefined) this.#onUnused();
    else if (this.#engine !== undefined) this.#idle = this.#clock.after(idleMs, () => this.#closeEngine());
  }

  whenUnused(run: () => void): void {
    if (this.#users === 0) run();
    else this.#onUnused = run;
  }

  /** Valid between `enter` and `leave`. */
  async engine(open: () => Promise<StoreEngine>): Promise<StoreEngine> {
    if (this.#isEnded) throw new StoreError(storeErrorCodes.closed, `WAL segment ${this.number} is closed`);
    this.#engine ??= this.#closed.then(open).catch((error: unknown) => {
      this.#engine = undefined;
      throw error;
    });
    return this.#engine;
  }

  /** Reads that are under way fail. */
  close(): Promise<void> {
    this.#isEnded = true;
    this.#closeEngine();
    return this.#closed;
  }

  #closeEngine(): void {
    this.#idle?.cancel();
    // Closing writes nothing, and the caller of `engine` has seen a failure to open.
    this.#closed = this.#engine?.then((engine) => engine.close()).catch(() => undefined) ?? this.#closed;
    this.#engine = undefined;
  }
}
