/** The send position of one shard for one destination: the time ranges that may hold unsent samples. */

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

/** JSON has null for Infinity. */
export const positionJson = ({ sinceMs, unsent }: Position): object => ({ sinceMs, unsent: unsent.list });

/** Undefined for anything but the result of `positionJson`. */
export function parsePosition(json: unknown): Position | undefined {
  const { sinceMs, unsent } = (json ?? {}) as { sinceMs?: number; unsent?: unknown };
  if (sinceMs === undefined || !Number.isSafeInteger(sinceMs) || !Array.isArray(unsent)) return undefined;
  const isRange = (range: unknown): boolean =>
    Array.isArray(range) && Number.isSafeInteger(range[0]) && typeof (range[1] ?? 0) === 'number';
  if (!unsent.every(isRange)) return undefined;
  const ranges = unsent.map(([fromMs, toMs]): Range => [fromMs, toMs ?? Number.POSITIVE_INFINITY]);
  return { sinceMs, unsent: new TimeRanges(ranges) };
}

/** A position that covers all the given ones; undefined if there is none. */
export function joinPositions(positions: readonly (Position | undefined)[]): Position | undefined {
  const given = positions.filter((position) => position !== undefined);
  if (given.length === 0) return undefined;
  return {
    sinceMs: Math.min(...given.map(({ sinceMs }) => sinceMs)),
    unsent: new TimeRanges(given.flatMap(({ unsent }) => unsent.list)),
  };
}
