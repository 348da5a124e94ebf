/** A lookup of label names or values, and its result while the head and the blocks of many shards add to it. */
import type { SortedPage } from '../../lib/base/index.ts';
import { compareBytes, type Labels, labelTextBytes, type Matcher } from '../../lib/model/index.ts';
import type { ChargeRead } from './sample_bytes.ts';

export interface SeriesQuery {
  readonly matchers: readonly Matcher[];
  /** Both inclusive. */
  readonly fromMs: number;
  readonly toMs: number;
  /** A series lookup also returns the series with a downsampled point next to the range, as a selection does. */
  readonly takesNeighbours?: boolean | undefined;
  /** A result in label order. Series that it does not admit may be left out. */
  readonly page?: Pick<SortedPage<Labels>, 'admits' | 'isPast'> | undefined;
}

export interface LabelQuery extends SeriesQuery {
  /** The label whose values are wanted; undefined for label names. */
  readonly name: string | undefined;
}

/** Trimming to a higher limit would take too long without a pause. */
const trimmedMax = 1 << 16;

/** Holds at least the first `limit` texts, and at most twice as many; 0 means all. */
export class FoundLabels {
  readonly #limit: number;
  readonly #charge: ChargeRead | undefined;
  readonly #texts = new Set<string>();
  /** No later text is among the first `limit`. */
  #last: string | undefined;

  constructor(limit = 0, charge?: ChargeRead) {
    this.#limit = limit > 0 && limit <= trimmedMax ? limit : Number.POSITIVE_INFINITY;
    this.#charge = charge;
  }

  has(text: string): boolean {
    return this.#texts.has(text);
  }

  add(text: string): void {
    if (this.#last !== undefined && compareBytes(text, this.#last) > 0) return;
    const { size } = this.#texts;
    if (this.#texts.add(text).size > size) this.#charge?.(labelTextBytes(text));
    if (size >= this.#limit * 2) this.#trim();
  }

  /** Adds a series' value for the label, or without a name its label names. */
  addOf(labels: Labels, name: string | undefined): void {
    for (const [label, value] of labels) {
      if (name === undefined) this.add(label);
      else if (label === name) this.add(value);
    }
  }

  #trim(): void {
    const sorted = this.sorted();
    this.#last = sorted[this.#limit - 1];
    for (const text of sorted.slice(this.#limit)) {
      this.#texts.delete(text);
      this.#charge?.(-labelTextBytes(text));
    }
  }

  unsorted(): string[] {
    return [...this.#texts];
  }

  /** The first `limit`; 0 means all. */
  sorted(limit = 0): string[] {
    const texts = this.unsorted().sort(compareBytes);
    return limit > 0 ? texts.slice(0, limit) : texts;
  }
}
