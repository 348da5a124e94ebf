/** The distinct label names or values of several lists, in byte order. */
import { endsStep, type ReadBudget, type Steps } from '../../lib/base/index.ts';
import { compareBytes, labelTextBytes } from '../../lib/model/index.ts';

/** Texts that are sorted without a pause. */
const textsAtOnce = 4096;
/** Without these, JavaScript's own order of strings is byte order, and several times faster than `compareBytes`. */
const surrogate = /[\ud800-\udfff]/;

export class TextUnion {
  readonly #limit: number;
  readonly #charge: ReadBudget['charge'];
  /** Each is sorted and distinct, and more than twice as long as the next, so that a text is merged only a few times. */
  readonly #lists: string[][] = [];
  #hasSurrogates = false;

  /** Keeps the first `limit` texts; 0 means all. */
  constructor(limit: number | undefined, charge: ReadBudget['charge']) {
    this.#limit = limit || Number.POSITIVE_INFINITY;
    this.#charge = charge;
  }

  /** Calls must not overlap. */
  *add(texts: readonly string[]): Steps<void> {
    const lists = this.#lists;
    for (let from = 0; from < texts.length; from += textsAtOnce) {
      let list = this.#sortedPiece(texts.slice(from, from + textsAtOnce));
      yield;
      while ((lists.at(-1)?.length ?? Number.POSITIVE_INFINITY) <= list.length * 2)
        list = yield* this.#merged(lists.pop() as string[], list);
      lists.push(list);
    }
  }

  *sorted(): Steps<string[]> {
    const lists = this.#lists;
    while (lists.length > 1)
      lists.push(yield* this.#merged(lists.pop() as string[], lists.pop() as string[]));
    return lists[0] ?? [];
  }

  #sortedPiece(texts: string[]): string[] {
    this.#hasSurrogates ||= texts.some((text) => surrogate.test(text));
    texts.sort(this.#hasSurrogates ? compareBytes : undefined);
    const kept = texts.filter((text, i) => i === 0 || text !== texts[i - 1]).slice(0, this.#limit);
    this.#charge(kept.reduce((sum, text) => sum + labelTextBytes(text), 0));
    return kept;
  }

  *#merged(a: readonly string[], b: readonly string[]): Steps<string[]> {
    const merged: string[] = [];
    for (let i = 0, j = 0; i < a.length || j < b.length; ) {
      const text = (
        j === b.length || (i < a.length && this.#isBefore(a[i], b[j])) ? a[i++] : b[j++]
      ) as string;
      if (merged.length < this.#limit && text !== merged.at(-1)) merged.push(text);
      else this.#charge(-labelTextBytes(text));
      if (endsStep(i + j)) yield;
    }
    return merged;
  }

  #isBefore(a = '', b = ''): boolean {
    return this.#hasSurrogates ? compareBytes(a, b) < 0 : a < b;
  }
}
