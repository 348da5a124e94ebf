/**
 * The epochs of the series that have several. A change of owner gives every series of a shard another one, on all its replicas,
 * and no memory check can refuse that. Series with the same history therefore share their steps.
 */
import { pageBits, pageMask, pageSeries } from './series_page.ts';
import { StepChunks } from './step_chunks.ts';

export class SeriesEpochs {
  /** By page and place in it. */
  readonly #pages: (StepChunks | undefined)[][] = [];
  /** The last change. `before` is a number for a series that had only that epoch. */
  #last: { before: StepChunks | number; timeMs: number; epoch: number; after: StepChunks } | undefined;

  /** The caller must not change them. */
  get(slot: number): StepChunks | undefined {
    return this.#pages[slot >>> pageBits]?.[slot & pageMask];
  }

  set(slot: number, steps: StepChunks): void {
    const page = this.#pages[slot >>> pageBits] ?? new Array(pageSeries);
    this.#pages[slot >>> pageBits] = page;
    page[slot & pageMask] = steps;
  }

  delete(slot: number): void {
    const page = this.#pages[slot >>> pageBits];
    if (page !== undefined) page[slot & pageMask] = undefined;
  }

  /** Other series may still need the earlier steps of a short history, which costs nothing to keep. */
  dropBefore(slot: number, timeMs: number): void {
    const steps = this.get(slot);
    if (steps?.isShort === false) steps.dropBefore(timeMs);
  }

  /** The series' newest sample is followed by one of another epoch. */
  change(slot: number, newestMs: number, newestEpoch: number, timeMs: number, epoch: number): void {
    const own = this.get(slot);
    const before = own ?? newestEpoch;
    const last = this.#last;
    // A step at any time between the two samples separates them.
    if (last?.before === before && last.epoch === epoch && last.timeMs > newestMs && last.timeMs <= timeMs) {
      this.set(slot, last.after);
      return;
    }
    // Epochs alternate after a network partition. Copying such a history at each change would take quadratic time.
    const after = own?.isShort ? own.copy() : (own ?? new StepChunks());
    if (own === undefined) after.set(Number.NEGATIVE_INFINITY, newestEpoch);
    after.set(timeMs, epoch);
    if (after.isShort) this.#last = { before, timeMs, epoch, after };
    this.set(slot, after);
  }
}
