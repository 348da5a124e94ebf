/** Held samples were acknowledged earlier, so a deletion that overtakes their append applies to them. */
import { type Labels, matchesAll } from '../../../lib/model/index.ts';
import type { DeletedRange, DeletionCursor } from '../../tsdb/index.ts';

export const isInRanges = (ranges: readonly DeletedRange[], labels: Labels, timeMs: number): boolean =>
  ranges.some((one) => one.fromMs <= timeMs && timeMs <= one.toMs && matchesAll(one.matchers, labels));

/** The held samples that one batch may store. */
export class ReleasedSamples {
  /** For each sample, the index of its series in the batch. */
  readonly refs: number[] = [];
  readonly #times: number[] = [];
  readonly #deletion: DeletionCursor;

  constructor(deletion: DeletionCursor) {
    this.#deletion = deletion;
  }

  add(ref: number, timeMs: number): void {
    this.refs.push(ref);
    this.#times.push(timeMs);
  }

  hasDeleted(labelsAt: (ref: number) => Labels): boolean {
    const ranges: DeletedRange[] = [];
    for (let one = this.#deletion.next; one !== undefined; one = one.next) ranges.push(one);
    return (
      ranges.length > 0 &&
      this.refs.some((ref, at) => isInRanges(ranges, labelsAt(ref), this.#times[at] as number))
    );
  }
}
