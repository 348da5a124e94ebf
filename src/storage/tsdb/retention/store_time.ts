/** The times by which a store deletes and flushes, kept in the store across restarts. See docs/design/membership.md. */
import type { Clock } from '../../../lib/base/index.ts';
import type { KeyOperation, StoreEngine } from '../engine.ts';
import { storeKey } from '../wal/keys.ts';
import { advanceConfirmed, type ConfirmedTime, confirmedAt } from './confirmed_time.ts';

/** The head holds about this much anyway, so it can wait this long for a jump to be confirmed. */
const flushWaitMaxMs = 3 * 3_600_000;
/** Without a retention time, the confirmed time only expires silences and similar records. */
const deleteWaitDefaultMs = 15 * 86_400_000;
/** A new store has no evidence of its own: it deletes nothing until the node has compared clocks with its peers. */
const newStoreWaitMs = 60_000;

interface State {
  readonly deletion: ConfirmedTime;
  readonly flush: ConfirmedTime;
  expiredBeforeMs?: number;
  /** See `History.confirmedLongestMs`. */
  longestMs?: number;
  /** Unless this is set, `longestMs` leaves out the node's own retention time, which may have been any. */
  countsOwn?: boolean;
  /** Set by deletions ahead of the retention time: by a size limit of `bytesMax`, or by an agent without one. */
  early?: { readonly beforeMs: number; readonly bytesMax?: number | undefined };
}

interface Rules {
  readonly retentionMs: number;
  confirmedLongestMs?: number;
}

export class StoreTime {
  readonly #clock: Clock;
  readonly #rules: Rules;
  #state: State | undefined;
  #advancedAtMs: number;
  #deletesFromMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, rules: Rules) {
    this.#clock = clock;
    this.#rules = rules;
    this.#advancedAtMs = clock.monotonicMs();
  }

  /** A record that is missing or unreadable is replaced in `start`. */
  async load(engine: StoreEngine): Promise<void> {
    try {
      const state = await readState(engine);
      if (isValid(state.deletion) && isValid(state.flush)) this.#state = state;
      this.#rules.confirmedLongestMs = state.countsOwn ? (state.longestMs ?? 0) : Number.MAX_SAFE_INTEGER;
    } catch {
      this.#state = undefined;
    }
  }

  /** Where there is no record, the store's newest sample is the evidence: -Infinity if it has none. */
  start(newestMs: number): void {
    if (!Number.isFinite(newestMs)) {
      this.#deletesFromMs = this.#clock.monotonicMs() + newStoreWaitMs;
    }
    const timeMs = Number.isFinite(newestMs) ? newestMs : this.#clock.nowMs();
    this.#state ??= { deletion: confirmedAt(timeMs), flush: confirmedAt(timeMs) };
  }

  /** The operations that store the current state. */
  record(): KeyOperation[] {
    const state = this.#advanced();
    if (state === undefined) return [];
    state.longestMs = this.#rules.confirmedLongestMs ?? 0;
    state.countsOwn = true;
    return [statePut(state)];
  }

  /** The latest time for which there is evidence. */
  get confirmedMs(): number {
    const ownMs = this.#advanced()?.deletion.confirmedMs ?? Number.NEGATIVE_INFINITY;
    return Math.floor(Math.min(ownMs, this.#clock.confirmedMs?.() ?? ownMs));
  }

  /** Retention counts back from this time. */
  get deletionMs(): number {
    return this.#clock.monotonicMs() < this.#deletesFromMs ? Number.NEGATIVE_INFINITY : this.confirmedMs;
  }

  /** The head is flushed as if no sample were newer than this. */
  get flushMs(): number {
    return this.#advanced()?.flush.confirmedMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Retention has deleted no sample at or after this time. */
  get expiredBeforeMs(): number {
    return this.#state?.expiredBeforeMs ?? Number.NEGATIVE_INFINITY;
  }

  noteExpired(beforeMs: number): void {
    if (this.#state !== undefined && beforeMs > this.expiredBeforeMs) this.#state.expiredBeforeMs = beforeMs;
  }

  /** `bytesMax`: the size limit that called for it, if any. */
  noteExpiredEarly(beforeMs: number, bytesMax?: number): void {
    this.noteExpired(beforeMs);
    const state = this.#state;
    if (state !== undefined && beforeMs > this.#earlyBeforeMs(bytesMax ?? 0))
      state.early = { beforeMs, bytesMax };
  }

  /** The present limits keep no older sample. After a limit was raised, this is earlier than `expiredBeforeMs`. */
  retainedFromMs(bytesMax: number): number {
    const { retentionMs } = this.#rules;
    const byAgeMs = retentionMs > 0 ? this.confirmedMs - retentionMs : Number.NEGATIVE_INFINITY;
    return Math.max(byAgeMs, this.#earlyBeforeMs(bytesMax));
  }

  #earlyBeforeMs(bytesMax: number): number {
    const early = this.#state?.early;
    const isRaised = early?.bytesMax !== undefined && (bytesMax === 0 || bytesMax > early.bytesMax);
    return early === undefined || isRaised ? Number.NEGATIVE_INFINITY : early.beforeMs;
  }

  #advanced(): State | undefined {
    const state = this.#state;
    if (state === undefined) return undefined;
    const monotonicMs = this.#clock.monotonicMs();
    const elapsedMs = monotonicMs - this.#advancedAtMs;
    this.#advancedAtMs = monotonicMs;
    const wallMs = this.#clock.nowMs();
    // After one retention time of uptime, everything from before a jump has expired whichever clock was right.
    advanceConfirmed(state.deletion, wallMs, elapsedMs, this.#rules.retentionMs || deleteWaitDefaultMs);
    advanceConfirmed(state.flush, wallMs, elapsedMs, flushWaitMaxMs);
    return state;
  }
}

/** A store that receives a shard must know what retention has deleted from it, and what it must still keep. */
export async function inheritStoreTime(from: StoreEngine, to: StoreEngine): Promise<void> {
  const [source, own] = await Promise.all(
    [from, to].map((engine) => readState(engine).catch(() => undefined)),
  );
  if (source === undefined) return;
  const state = own ?? source;
  for (const field of ['expiredBeforeMs', 'longestMs'] as const) {
    const value = source[field];
    if (value !== undefined) state[field] = Math.max(value, state[field] ?? value);
  }
  if (source.early !== undefined && source.early.beforeMs > (state.early?.beforeMs ?? 0))
    state.early = source.early;
  await to.write([statePut(state)], false);
}

/** Rejects if the record is missing or unreadable. */
async function readState(engine: StoreEngine): Promise<State> {
  return JSON.parse(new TextDecoder().decode(await engine.get(storeKey('T')))) as State;
}

function statePut(state: State): KeyOperation {
  return { type: 'put', key: storeKey('T'), value: new TextEncoder().encode(JSON.stringify(state)) };
}

function isValid({ confirmedMs, candidateMs, waitedMs }: ConfirmedTime): boolean {
  return [confirmedMs, candidateMs, waitedMs].every(Number.isFinite);
}
