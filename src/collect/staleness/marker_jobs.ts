/** Reads a writer's series and stores the markers, a few writers at a time, and retries while shards are unavailable. */
import {
  type Clock,
  DelayWindow,
  Entrance,
  errorText,
  type Logger,
  nextTurn,
  pause,
} from '../../lib/base/index.ts';
import type { Labels, SeriesColumns, WriteBatch } from '../../lib/model/index.ts';
import type { Markers, Search, SeriesRequest } from './ended_series.ts';
import type { Writer } from './writer.ts';

export interface MarkerDeps {
  readonly clock: Clock;
  readonly log: Logger;
  /** Older series are not returned by queries anyway. */
  readonly lookbackMs: number;
  /** The number of the last known deletion. Reads may show a later one in only some shards. */
  readonly lastDeletion: () => number;
  readonly read: (
    request: SeriesRequest,
    signal: AbortSignal,
  ) => Promise<{ readonly series: readonly SeriesColumns[]; readonly isIncomplete: boolean }>;
  /** Rejects if a shard is unavailable. Markers that a newer sample or a later deletion has overtaken are dropped silently. */
  readonly append: (markers: WriteBatch, lastDeletion: number) => Promise<void>;
}

/** `later`: it is too early to tell, and the caller starts another job, so an incomplete read needs no retry. */
type Find = (search: Search) => Promise<Markers | 'later' | undefined>;

/** Limits the writers whose ended series are searched at once, because markers are less urgent than a busy worker's other work. */
const window = { targetMs: 100, min: 2, max: 8, lateMs: 2_000 };
/** Markers are written in pieces of this size, so that those of a large spread target do not stall all nodes at once. */
const markersAtOnce = 4_096;
const retryPausesMs = [2_000, 10_000, 45_000];
/** Withheld markers are retried soon, because once reads are complete again, queries return the ended series without a warning. */
const withheldPauseMs = 3_000;

function pieceOf(markers: WriteBatch, from: number): WriteBatch {
  const { series, refs, timestamps, values, histograms } = markers;
  if (refs.length <= markersAtOnce) return markers;
  const to = Math.min(from + markersAtOnce, refs.length);
  const own = refs.subarray(from, to);
  return {
    series: Array.from(own, (ref) => series.at(ref) as Labels),
    refs: Uint32Array.from(own.keys()),
    timestamps: timestamps.slice(from, to),
    values: values.slice(from, to),
    ...(histograms && { histograms: histograms.slice(from, to) }),
  };
}

export class MarkerJobs {
  readonly #deps: MarkerDeps;
  readonly #isRuleResult: Search['isRuleResult'];
  /** The number of writers bounds the queue. */
  readonly #entrance: Entrance;

  constructor(deps: MarkerDeps, isRuleResult: Search['isRuleResult']) {
    this.#deps = deps;
    this.#entrance = new Entrance({
      clock: deps.clock,
      capacity: new DelayWindow(window),
      flowEntriesMin: 1,
    });
    this.#isRuleResult = isRuleResult;
  }

  /** Like `run`, but resolves after the first attempt. */
  start(writer: Writer, find: Find, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => void this.run(writer, find, signal, resolve).then(resolve));
  }

  /** Stores the markers that `find` returns. Never rejects. */
  async run(writer: Writer, find: Find, signal: AbortSignal, onRetry?: () => void): Promise<void> {
    const { clock, log, lookbackMs } = this.#deps;
    const endMs = clock.monotonicMs() + lookbackMs;
    const pausesMs = [...retryPausesMs];
    while (!signal.aborted) {
      try {
        const outcome = await this.#attempt(writer, find, signal);
        if (outcome === 'done') return;
        if (outcome === 'withheld' && clock.monotonicMs() < endMs) pausesMs.unshift(withheldPauseMs);
      } catch (error) {
        if (pausesMs.length === 0 && !signal.aborted) {
          log.warn(
            { selector: Object.fromEntries(writer.selector), err: errorText(error) },
            'Failed to write staleness markers; ended series remain visible for the lookback delta',
          );
        }
      }
      const pauseMs = pausesMs.shift();
      if (pauseMs === undefined) return;
      onRetry?.();
      await pause(clock, pauseMs, signal);
    }
  }

  /** Withholds the unproven markers of an incomplete read: the missing part may have newer samples, which they would replace. */
  async #attempt(
    writer: Writer,
    find: Find,
    signal: AbortSignal,
  ): Promise<'done' | 'incomplete' | 'withheld'> {
    const { clock, lookbackMs, append } = this.#deps;
    let isComplete = true;
    const read = async (request: SeriesRequest): Promise<readonly SeriesColumns[]> => {
      const { series, isIncomplete } = await this.#deps.read(request, signal);
      if (isIncomplete) isComplete = false;
      return series;
    };
    // The wait ignores the signal: thousands may wait, and adding an abort listener takes time in proportion to their number.
    const ticket = await this.#entrance.enter(
      { source: writer.kind === 'target' ? writer.job : '', cost: 1 },
      lookbackMs,
    );
    try {
      signal.throwIfAborted();
      const isRuleResult = this.#isRuleResult;
      const lastDeletion = this.#deps.lastDeletion();
      const markers = await find({
        writer,
        nowMs: clock.nowMs(),
        lookbackMs,
        read,
        isComplete: () => isComplete,
        clock,
        signal,
        isRuleResult,
      });
      if (markers === 'later') return 'done';
      if (markers !== undefined && markers.refs.length > 0 && !signal.aborted) {
        if (!isComplete && markers.isProven !== true) return 'withheld';
        for (let from = 0; from < markers.refs.length; from += markersAtOnce) {
          if (from > 0) await nextTurn(clock);
          await append(pieceOf(markers, from), lastDeletion);
        }
      }
    } finally {
      ticket.leave();
    }
    return isComplete ? 'done' : 'incomplete';
  }
}
