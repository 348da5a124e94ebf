/**
 * Tracks out-of-order writes and deletions in the time range that query caches may hold: for each sequence number,
 * the oldest time that has changed since. Times in the list grow with the sequence numbers, because a change of older
 * data replaces all earlier entries.
 */
import { systemRandom } from '../../base/index.ts';

/** Samples younger than this are never cached. */
const presentMs = 5 * 60_000;
/** Times are rounded to the minute, so that a stream of out-of-order samples makes few entries. */
const resolutionMs = 60_000;
const changesMax = 1024;
/** Deletions may name minus infinity. */
const timeMsMin = -(2 ** 52);

interface PastChange {
  readonly sequence: number;
  /** Something at this time or later has changed. */
  readonly fromMs: number;
}

export interface PastChangeList {
  /** Identifies this opening of the store. After another one, anything may have changed. */
  readonly life: number;
  readonly sequence: number;
  readonly changes: readonly PastChange[];
}

export class PastChanges implements PastChangeList {
  readonly life: number = systemRandom().below(2 ** 48);
  #sequence = 0;
  readonly #changes: PastChange[] = [];

  get sequence(): number {
    return this.#sequence;
  }

  get changes(): readonly PastChange[] {
    return this.#changes;
  }

  /** Ignores changes that are too recent to be cached. */
  note(oldestMs: number, nowMs: number): void {
    if (oldestMs >= nowMs - presentMs) return;
    const fromMs = Math.floor(Math.max(oldestMs, timeMsMin) / resolutionMs) * resolutionMs;
    const changes = this.#changes;
    while (changes.length > 0 && (changes.at(-1)?.fromMs ?? 0) >= fromMs) changes.pop();
    changes.push({ sequence: ++this.#sequence, fromMs });
    if (changes.length <= changesMax) return;
    // Merges the two oldest entries. A reader between them then invalidates more than necessary.
    const [first, second] = changes.splice(0, 2);
    if (first && second) changes.unshift({ sequence: second.sequence, fromMs: first.fromMs });
  }
}

/** The oldest time that has changed since `sequence`; Infinity when none has. */
export function changedSince({ changes }: PastChangeList, sequence: number): number {
  return changes.find((change) => change.sequence > sequence)?.fromMs ?? Number.POSITIVE_INFINITY;
}
