/**
 * Judges and keeps samples that are not newer than their series' newest. A backfill or a repair brings millions of them,
 * series by series and ascending: what stands at their times is then read once for all, and they are folded in among the others.
 */
import type { HistogramRow } from '../../../lib/model/index.ts';
import { type HeadSamples, OutOfOrder } from './head_samples.ts';
import { SampleColumn } from './sample_column.ts';
import { Verdict } from './verdict.ts';

/** After so many ascending samples of one series more are expected: of so many times the span that they have had so far. */
const streakMin = 4;
const aheadFactor = 64;

export class OutOfOrderIntake {
  readonly #samples: HeadSamples;
  readonly #outOfOrderMax: number;
  /** The series of the last sample; -1: none. */
  #slot = -1;
  #hasTaken = false;
  #streak = 0;
  #firstMs = 0;
  #lastMs = 0;
  /** From `#place` on what stands of that series after `#lastMs`, up to `#aheadMs`. */
  readonly #ahead = new SampleColumn();
  #place = 0;
  #aheadMs = 0;
  /** Off for what was accepted before. */
  isBounded = true;

  /** `outOfOrderMax`: samples that may be aside, of all series. */
  constructor(samples: HeadSamples, outOfOrderMax: number) {
    this.#samples = samples;
    this.#outOfOrderMax = outOfOrderMax;
  }

  get isFull(): boolean {
    return this.#samples.outOfOrderCount >= this.#outOfOrderMax;
  }

  /** Says which sample comes next. `closedMs`: up to then the series gets samples by `take` alone. */
  seek(slot: number, timeMs: number, closedMs: number): void {
    if (slot !== this.#slot || timeMs <= this.#lastMs) {
      this.end();
      this.#slot = slot;
      this.#streak = 0;
      this.#firstMs = timeMs;
      this.#aheadMs = Number.NEGATIVE_INFINITY;
    }
    this.#streak++;
    this.#lastMs = timeMs;
    const ahead = this.#ahead;
    if (timeMs > this.#aheadMs) {
      const spanMs = this.#streak < streakMin ? 0 : (timeMs - this.#firstMs) * aheadFactor;
      this.#aheadMs = Math.min(timeMs + spanMs, closedMs);
      this.#samples.readAll(slot, timeMs, this.#aheadMs, OutOfOrder.both, ahead);
      ahead.keepHighest();
      this.#place = 0;
    }
    while (this.#place < ahead.count && (ahead.times[this.#place] as number) < timeMs) this.#place++;
  }

  get #isThere(): boolean {
    return this.#place < this.#ahead.count && this.#ahead.times[this.#place] === this.#lastMs;
  }

  /** Whether that sample is stored already. */
  has(words: Uint32Array, at: number, histogram: HistogramRow | null): boolean {
    return this.#isThere && this.#ahead.equals(this.#place, words, at, histogram);
  }

  /** Takes that sample: the histogram, or the float in `words[at, at + 2)`. Where there is one at its time the epoch decides. */
  take(words: Uint32Array, at: number, histogram: HistogramRow | null, epoch: number): Verdict {
    const isThere = this.#isThere;
    const same = this.has(words, at, histogram);
    if (isThere && epoch <= (this.#ahead.epochs[this.#place] as number))
      return same ? Verdict.duplicate : Verdict.conflict;
    if (this.isBounded && this.isFull) return Verdict.limited;
    // One that says the same under a higher epoch is kept, too: what comes under an epoch in between must lose.
    this.#samples.addOutOfOrder(this.#slot, this.#lastMs, epoch, words, at, histogram?.owned() ?? null);
    this.#hasTaken = true;
    if (!isThere) return Verdict.ok;
    return same ? Verdict.raised : Verdict.replaced;
  }

  /** No more of the last series come for now. */
  end(): void {
    if (this.#hasTaken) this.#samples.foldOutOfOrder(this.#slot);
    this.#hasTaken = false;
    this.#slot = -1;
  }
}
