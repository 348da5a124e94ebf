/**
 * The in-memory index of a WAL's records: one entry per group of up to 32, so a few bytes a record. It gives the
 * WAL's size, and the keys of records that are no longer needed without reading them.
 */
import type { KeyRange } from '../engine.ts';
import { type RecordPosition, recordKey } from './keys.ts';
import type { Flushed } from './state.ts';

const groupRecordsMax = 32;

/** Records under one key epoch whose sequences follow one another. */
export interface RecordGroup {
  readonly epoch: number;
  readonly firstSequence: number;
  count: number;
  /** Total of keys and values. */
  bytes: number;
  /** Time of the newest sample. */
  newestMs: number;
}

export class RecordGroups {
  #blocks: RecordGroup[] = [];
  #bytes = 0;
  #records = 0;
  /** Whether the last group may still grow. */
  #open = false;

  /** Bytes of all keys and values. */
  get bytes(): number {
    return this.#bytes;
  }

  get records(): number {
    return this.#records;
  }

  /** How many entries there are. */
  get size(): number {
    return this.#blocks.length;
  }

  add({ epoch, sequence }: RecordPosition, newestMs: number, bytes: number): void {
    this.#bytes += bytes;
    this.#records++;
    const last = this.#open ? this.#blocks.at(-1) : undefined;
    const follows =
      last !== undefined &&
      last.count < groupRecordsMax &&
      last.epoch === epoch &&
      last.firstSequence + last.count === sequence;
    if (!follows) {
      this.#blocks.push({ epoch, firstSequence: sequence, count: 1, bytes, newestMs });
      this.#open = true;
      return;
    }
    last.count++;
    last.bytes += bytes;
    if (newestMs > last.newestMs) last.newestMs = newestMs;
  }

  /** Returns the size of the groups that begin at or before `sequence`. */
  bytesThrough(sequence: number): number {
    return this.#blocks.reduce(
      (sum, { firstSequence, bytes }) => (firstSequence <= sequence ? sum + bytes : sum),
      0,
    );
  }

  /** The first record at or after the sequence that is still there. */
  firstFrom(sequence: number): RecordPosition | undefined {
    const block = this.#blocks.find(({ firstSequence, count }) => firstSequence + count > sequence);
    return block && { epoch: block.epoch, sequence: Math.max(sequence, block.firstSequence) };
  }

  /** Returns all current groups, and closes the last so that none of them changes. */
  closed(): readonly RecordGroup[] {
    this.#open = false;
    return this.#blocks.slice();
  }

  /** Appends groups that `closed` returned. The next record starts a new group. */
  restore(blocks: readonly RecordGroup[]): void {
    for (const block of blocks) {
      this.#blocks.push(block);
      this.#bytes += block.bytes;
      this.#records += block.count;
    }
    this.#open = false;
  }

  /**
   * The groups whose records are all within `throughSequence` and older than `floorMs`. Closes the last
   * group.
   */
  expired(throughSequence: number, floorMs: number): RecordGroup[] {
    this.#open = false;
    const flushed = { throughSequence, floorMs };
    return this.#blocks.filter((block) => isExpired(block, flushed));
  }

  /** Removes these groups, ignoring any that are not in the index. */
  remove(blocks: readonly RecordGroup[]): void {
    const removed = new Set(blocks);
    this.#blocks = this.#blocks.filter((block) => {
      if (!removed.has(block)) return true;
      this.#bytes -= block.bytes;
      this.#records -= block.count;
      return false;
    });
  }

  clear(): void {
    this.#blocks = [];
    this.#bytes = 0;
    this.#records = 0;
    this.#open = false;
  }
}

/** Whether all of a group's records are within the flushed sequence and older than the floor. */
export function isExpired({ firstSequence, count, newestMs }: RecordGroup, flushed: Flushed): boolean {
  return firstSequence + count - 1 <= flushed.throughSequence && newestMs < flushed.floorMs;
}

/** The key ranges of the groups, with adjacent ranges merged. */
export function rangesOf(shard: number, blocks: readonly RecordGroup[]): KeyRange[] {
  const ranges: KeyRange[] = [];
  let end: RecordPosition | undefined;
  for (const { epoch, firstSequence, count } of blocks) {
    const to = { epoch, sequence: firstSequence + count };
    const from =
      end?.epoch === epoch && end.sequence === firstSequence
        ? (ranges.pop() as KeyRange).from
        : recordKey(shard, { epoch, sequence: firstSequence });
    ranges.push({ from, to: recordKey(shard, to) });
    end = to;
  }
  return ranges;
}
