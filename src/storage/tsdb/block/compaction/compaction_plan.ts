/**
 * Chooses the blocks to rewrite as one. The blocks of a finished day become one, and finished days become longer blocks.
 * A long block stays as it is beside small changes, which get blocks of their own.
 */
import type { BlockHeader } from '../format/block_header.ts';
import {
  blockRangeMs,
  compactedBlockRangeMs,
  compactedLengthsMs,
  isLong,
  longBlockChangeMin,
  longBlockMax,
} from '../limits.ts';

interface Compactable {
  readonly header: BlockHeader;
}

export interface PlanRules<T> {
  readonly nowMs: number;
  /** The block has to be rewritten, even alone. */
  readonly isDirty: (block: T) => boolean;
  /** Groups with such a block are left alone. */
  readonly isBlocked: (block: T) => boolean;
  /** The longest that a block which ends at this time may be. */
  readonly lengthMaxMs: (endMs: number) => number;
}

const endOf = ({ header }: Compactable): number => header.startMs + header.lengthMs;

/** Empty when there is nothing to do. */
export function planCompaction<T extends Compactable>(blocks: readonly T[], rules: PlanRules<T>): T[] {
  const byStart = blocks.toSorted((a, b) => a.header.startMs - b.header.startMs);
  for (const group of dueGroups(byStart, rules)) if (!group.some(rules.isBlocked)) return group;
  return [];
}

/** The longest first, so that imported history is written once. */
function* dueGroups<T extends Compactable>(byStart: readonly T[], rules: PlanRules<T>): Generator<T[]> {
  // The last block of a range is flushed some time after its end.
  const isOver = (endMs: number): boolean => endMs + blockRangeMs <= rules.nowMs;
  for (const lengthMs of compactedLengthsMs.slice(1).reverse()) {
    for (const [startMs, group] of inRanges(byStart, lengthMs)) {
      const endMs = startMs + lengthMs;
      if (group.length < 2 || !isOver(endMs) || lengthMs > rules.lengthMaxMs(endMs)) continue;
      const isCrossed = byStart.some(
        (one) =>
          one.header.startMs < endMs &&
          endOf(one) > startMs &&
          (one.header.startMs < startMs || endOf(one) > endMs),
      );
      if (!isCrossed && fits(group, 1) && isWorthwhile(group)) yield group;
    }
  }
  for (const group of overlapping(byStart)) {
    if (!group.some(({ header }) => isLong(header))) continue;
    const isDue = group.length > 1 && fitWhenOverlapping(group) && isWorthwhile(group);
    if (isDue || group.some((one) => isLong(one.header) && rules.isDirty(one))) yield group;
  }
  const short = byStart.filter(({ header }) => !isLong(header));
  for (const [startMs, ofDay] of inRanges(short, compactedBlockRangeMs)) {
    for (const group of isOver(startMs + compactedBlockRangeMs) ? [ofDay] : overlapping(ofDay))
      if (group.length > 1 || group.some(rules.isDirty)) yield group;
  }
}

/** By the start of the aligned range in which they start. */
function inRanges<T extends Compactable>(byStart: readonly T[], lengthMs: number): Map<number, T[]> {
  return Map.groupBy(byStart, ({ header }) => header.startMs - (header.startMs % lengthMs));
}

/** Splits blocks, sorted by their start, where no block crosses. */
function overlapping<T extends Compactable>(byStart: readonly T[]): T[][] {
  const groups: T[][] = [];
  let endMs = Number.NEGATIVE_INFINITY;
  for (const block of byStart) {
    if (block.header.startMs >= endMs) groups.push([block]);
    else groups.at(-1)?.push(block);
    endMs = Math.max(endMs, endOf(block));
  }
  return groups;
}

function total(group: readonly Compactable[], amount: (header: BlockHeader) => number): number {
  return group.reduce((sum, { header }) => sum + amount(header), 0);
}

/** Whether they can become one long block. The limits are doubled, because two replicas' blocks may hold the same samples. */
export function fitWhenOverlapping(group: readonly Compactable[]): boolean {
  return fits(group, 2);
}

function fits(group: readonly Compactable[], factor: number): boolean {
  return (
    group.length <= longBlockMax.blocks * factor &&
    total(group, ({ pageBytes, indexBytes }) => pageBytes + indexBytes) <= longBlockMax.bytes * factor &&
    total(group, ({ series }) => series) <= longBlockMax.series * factor &&
    total(group, ({ samples, series }) => samples / series) <= longBlockMax.samplesPerSeries * factor
  );
}

/** Whether the other blocks add enough to rewrite the largest. */
function isWorthwhile(group: readonly Compactable[]): boolean {
  const largest = group.reduce((a, b) => (b.header.samples > a.header.samples ? b : a)).header;
  const added = total(group, ({ samples }) => samples) - largest.samples;
  const { share, changes } = longBlockChangeMin;
  return !isLong(largest) || added >= largest.samples * share || group.length > changes;
}
