/** The cluster's deletions as a worker knows them. docs/design/replication.md has the rules. */
import { parseSelector } from '../../lib/promql/index.ts';
import { assertDeletion, type DeletedRange } from '../tsdb/index.ts';

/** Both ends of the range are deleted. */
export interface Deletion {
  readonly selectors: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
}

export interface NumberedDeletion extends Deletion {
  readonly number: number;
  /** Its numbers in former Raft groups, if a recovery had lost it. */
  readonly formerNumbers?: readonly number[];
}

/** More than any time in milliseconds. */
export const deletionsPerGeneration: number = 2 ** 43;

export const generationOfDeletion = (number: number): number => Math.floor(number / deletionsPerGeneration);

/** The deletions that have not expired, by ascending number. `last` is the highest number that was ever given. */
export interface DeletionList {
  /** If the last deletion came from a peer, and not through Raft: the generation of the group that committed it. */
  readonly learnedGeneration?: number;
  readonly last: number;
  readonly entries: readonly NumberedDeletion[];
}

/** Throws QueryError or BlockError if a selector is invalid. */
export function rangesOf({ selectors, fromMs, toMs }: Deletion): DeletedRange[] {
  const sets = selectors.map((text) => parseSelector(text));
  if (fromMs > toMs) return [];
  for (const matchers of sets) assertDeletion(matchers, fromMs, toMs);
  return sets.map((matchers) => ({ matchers, fromMs, toMs }));
}

const none: readonly DeletedRange[] = [];

export class KnownDeletions {
  readonly last: number;
  readonly #entries: DeletionList['entries'];
  readonly #parsed = new Map<number, readonly DeletedRange[]>();

  constructor({ last, entries }: DeletionList = { last: 0, entries: [] }) {
    this.last = last;
    this.#entries = entries;
  }

  /**
   * The deletions after `lastDeletion`, except those that data with this number has already applied under a
   * former Raft group.
   */
  entriesAfter(lastDeletion: number): DeletionList['entries'] {
    const isApplied = (former: number): boolean =>
      former <= lastDeletion && generationOfDeletion(former) === generationOfDeletion(lastDeletion);
    return this.#entries
      .slice(this.#entries.findLastIndex(({ number }) => number <= lastDeletion) + 1)
      .filter(({ formerNumbers }) => formerNumbers?.some(isApplied) !== true);
  }

  /** What the deletions after that number remove. */
  after(lastDeletion: number): readonly DeletedRange[] {
    if (lastDeletion >= this.last) return none;
    return this.entriesAfter(lastDeletion).flatMap((entry) => {
      const ranges = this.#parsed.get(entry.number) ?? rangesOf(entry);
      this.#parsed.set(entry.number, ranges);
      return ranges;
    });
  }

  /**
   * The number to send with the data of a replica or block. It never exceeds `last`: a store may have applied a deletion of
   * a Raft group that no longer exists, and receivers would wait for it forever.
   */
  appliedTo(source: { readonly lastDeletion?: number } | undefined): number {
    return source === undefined ? this.last : Math.min(source.lastDeletion ?? 0, this.last);
  }
}
