/** One WAL segment. Its database is open only while it is written or read. */
import type { Clock, Timer } from '../../../lib/base/index.ts';
import type { StoreEngine } from '../engine.ts';
import { StoreError, storeErrorCodes } from '../errors.ts';
import { KeySpans, prefixOf, rangeOf } from './key_spans.ts';

/** A replay or a scrub reads a segment once for each shard. */
const idleMsDefault = 30_000;
/** What an entry takes in a write buffer besides its key and value. */
export const entryOverheadBytes = 32;
/** By then, only records that no flush deletes are left, such as the metadata of a shard without samples. */
const ageMaxMs = 6 * 3_600_000;
/** A segment is sparse when so little of it is live, and the flushes of its shards have stopped deleting from it. */
const sparse = { share: 1 / 4, quietMs: 60_000 } as const;

export class Segment {
  readonly number: number;
  #keys = new KeySpans();
  /** By `prefixOf`. Unknown for a segment that was finished before the store opened. */
  readonly #bytes = new Map<number, number>();
  #oldAtMs: number;
  #quietAtMs = Number.POSITIVE_INFINITY;
  readonly #clock: Clock;
  #engine: Promise<StoreEngine> | undefined;
  #closed: Promise<void> = Promise.resolve();
  #isEnded = false;
  #users = 0;
  #engineUsers = 0;
  #verifiedUntilMs = Number.NEGATIVE_INFINITY;
  #idle: Timer | undefined;
  #onUnused: (() => void) | undefined;

  constructor(number: number, clock: Clock) {
    this.number = number;
    this.#clock = clock;
    this.#oldAtMs = clock.monotonicMs() + ageMaxMs;
  }

  get keys(): KeySpans {
    return this.#keys;
  }

  set keys(keys: KeySpans) {
    this.#keys = keys;
    this.#quietAtMs = this.#clock.monotonicMs() + sparse.quietMs;
  }

  /** Returns what the entry takes in a write buffer. */
  add(key: Uint8Array, value: Uint8Array): number {
    const bytes = key.length + value.length + entryOverheadBytes;
    this.#keys.add(key);
    this.#bytes.set(prefixOf(key), (this.#bytes.get(prefixOf(key)) ?? 0) + bytes);
    return bytes;
  }

  /** Whether its remaining records should move to the main database now. True once for each reason. */
  takeEvacuation(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#oldAtMs) {
      this.#oldAtMs = nowMs + ageMaxMs;
      return true;
    }
    if (nowMs < this.#quietAtMs) return false;
    this.#quietAtMs = Number.POSITIVE_INFINITY;
    const sum = (prefixes: Iterable<number>): number =>
      [...new Set(prefixes)].reduce((total, prefix) => total + (this.#bytes.get(prefix) ?? 0), 0);
    return (
      sum(this.#keys.all.map((span) => prefixOf(rangeOf(span).from))) < sum(this.#bytes.keys()) * sparse.share
    );
  }

  /** Keeps the segment on the disk until `leave`. */
  enter(): void {
    this.#users++;
  }

  leave(): void {
    if (--this.#users === 0 && !this.#isEnded) this.#onUnused?.();
  }

  whenUnused(run: () => void): void {
    if (this.#users === 0) run();
    else this.#onUnused = run;
  }

  get isOpen(): boolean {
    return this.#engine !== undefined;
  }

  /** Keeps the database open until `release`, which must follow a rejection too. Both belong between `enter` and `leave`. */
  async acquire(open: (isVerified: boolean) => Promise<StoreEngine>): Promise<StoreEngine> {
    this.#engineUsers++;
    this.#idle?.cancel();
    if (this.#isEnded) throw new StoreError(storeErrorCodes.closed, `WAL segment ${this.number} is closed`);
    this.#engine ??= this.#closed
      .then(() => open(this.#clock.monotonicMs() < this.#verifiedUntilMs))
      .catch((error: unknown) => {
        this.#engine = undefined;
        throw error;
      });
    return this.#engine;
  }

  /** The database closes once it has been unused for `idleMs`. */
  release(idleMs: number = idleMsDefault): void {
    if (--this.#engineUsers > 0 || !this.isOpen) return;
    if (idleMs > 0) this.#idle = this.#clock.after(idleMs, () => this.#closeEngine());
    else {
      this.#verifiedUntilMs = this.#clock.monotonicMs() + idleMsDefault;
      this.#closeEngine();
    }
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
