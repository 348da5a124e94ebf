/** The send position of one shard for one destination: the time ranges that may hold unsent samples. */
import type { BatchMetadata } from '../../model/index.ts';
import { notePrefix } from '../../tsdb/index.ts';

/** Both ends are inclusive. The end may be Infinity. */
export type Range = readonly [fromMs: number, toMs: number];

const rangesMax = 8;

/** Sorted and disjoint. Beyond the limit the closest two are joined, so the set only ever errs by covering more. */
export class TimeRanges {
  #ranges: Range[] = [];

  constructor(ranges: Iterable<Range> = []) {
    for (const [fromMs, toMs] of ranges) this.add(fromMs, toMs);
  }

  get list(): readonly Range[] {
    return this.#ranges;
  }

  get first(): Range | undefined {
    return this.#ranges[0];
  }

  covers(fromMs: number, toMs: number): boolean {
    return this.#ranges.some((range) => range[0] <= fromMs && toMs <= range[1]);
  }

  add(fromMs: number, toMs: number): void {
    if (fromMs > toMs || this.covers(fromMs, toMs)) return;
    const before = this.#ranges.filter((range) => range[1] + 1 < fromMs);
    const after = this.#ranges.filter((range) => range[0] - 1 > toMs);
    const touching = this.#ranges.slice(before.length, this.#ranges.length - after.length).flat();
    this.#ranges = [...before, [Math.min(fromMs, ...touching), Math.max(toMs, ...touching)], ...after];
    if (this.#ranges.length > rangesMax) this.#joinClosest();
  }

  /** Removes everything up to and including `timeMs`. */
  removeThrough(timeMs: number): void {
    this.#ranges = this.#ranges
      .filter(([, toMs]) => toMs > timeMs)
      .map(([fromMs, toMs]) => [Math.max(fromMs, timeMs + 1), toMs]);
  }

  #joinClosest(): void {
    const ranges = this.#ranges;
    const gaps = ranges.slice(1).map(([fromMs], i) => fromMs - (ranges[i] as Range)[1]);
    const at = gaps.indexOf(Math.min(...gaps));
    ranges.splice(at, 2, [(ranges[at] as Range)[0], (ranges[at + 1] as Range)[1]]);
  }
}

export interface Position {
  /** When the shard began to send to this destination. Older blocks are not forwarded. */
  readonly sinceMs: number;
  readonly unsent: TimeRanges;
}

export const noteName = (destination: string): string => `${notePrefix}remote_write/${destination}`;

/** `serial` makes the note differ from the one before, since replicas only store changes. */
export function encodePosition(
  destination: string,
  { sinceMs, unsent }: Position,
  serial: number,
): BatchMetadata {
  // JSON has null for Infinity.
  const help = JSON.stringify({ version: 1, sinceMs, unsent: unsent.list, serial });
  return { metric: noteName(destination), type: '', unit: '', help };
}

/** Undefined for anything but a position in a known format. */
export function decodePosition(note: BatchMetadata | undefined): Position | undefined {
  if (note === undefined) return undefined;
  try {
    const { version, sinceMs, unsent } = JSON.parse(note.help);
    const ranges = (unsent as [number, number | null][]).map(
      ([fromMs, toMs]): Range => [fromMs, toMs ?? Number.POSITIVE_INFINITY],
    );
    const isValid = ranges.every(
      ([fromMs, toMs]) => Number.isSafeInteger(fromMs) && typeof toMs === 'number',
    );
    if (version !== 1 || !Number.isSafeInteger(sinceMs) || !isValid) return undefined;
    return { sinceMs, unsent: new TimeRanges(ranges) };
  } catch {
    return undefined;
  }
}
