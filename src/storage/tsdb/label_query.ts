/** A lookup of label names or values, and its result while the head and the blocks of many shards add to it. */
import { compareBytes, type Labels, type Matcher } from '../../lib/model/index.ts';

export interface LabelQuery {
  /** The label whose values are wanted; undefined for label names. */
  readonly name: string | undefined;
  readonly matchers: readonly Matcher[];
  /** Both inclusive. */
  readonly fromMs: number;
  readonly toMs: number;
}

export class FoundLabels {
  #texts = new Set<string>();

  has(text: string): boolean {
    return this.#texts.has(text);
  }

  add(text: string): void {
    this.#texts.add(text);
  }

  /** Adds a series' value for the label, or without a name its label names. */
  addOf(labels: Labels, name: string | undefined): void {
    for (const [label, value] of labels) {
      if (name === undefined) this.add(label);
      else if (label === name) this.add(value);
    }
  }

  /** Bounds the memory of a lookup that wants the first `limit` only; 0 means all. */
  trim(limit: number): void {
    if (limit > 0 && this.#texts.size > limit * 2) this.#texts = new Set(this.sorted(limit));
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
