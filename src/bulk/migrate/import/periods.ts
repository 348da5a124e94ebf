/**
 * Divides a source's days into the periods that are imported together. A block costs a request, a file and several syncs
 * whatever its size, so days with few samples per shard are sent as the long blocks that compaction would make of them.
 */

import { blockLengthMaxMs } from '../../../storage/transfer/index.ts';
import { type BlockSpan, compactedLengthsMs } from '../../../storage/tsdb/index.ts';
import type { Destination } from './scope.ts';
import { dayMs, dayName, groupCount } from './source.ts';

export interface SourceDay {
  /** Since 1970. */
  readonly number: number;
  /** An estimate for each group. */
  readonly samples: Float64Array;
}

export interface Period<Day> {
  readonly name: string;
  /** Oldest first. */
  readonly days: readonly Day[];
  readonly span: BlockSpan;
  readonly samples: number;
}

/** About two transferred blocks. */
const groupSamplesMax = 4_000_000;

/** Newest first. Days without samples are left out. */
export function periodsOf<Day extends SourceDay>(
  all: readonly Day[],
  info: Destination['info'],
  mayJoin: (days: readonly Day[]) => boolean = () => true,
): Period<Day>[] {
  const divide = (some: readonly Day[], level: number): Period<Day>[] => {
    const lengthMs = compactedLengthsMs[level] as number;
    const byRange = Map.groupBy(some, ({ number }) => Math.floor((number * dayMs) / lengthMs));
    return [...byRange].flatMap(([range, days]) => {
      const isJoined =
        days.length === 1 ||
        (lengthMs <= blockLengthMaxMs(info, (range + 1) * lengthMs) &&
          Math.max(...samplesByGroup(days)) <= groupSamplesMax &&
          mayJoin(days));
      return isJoined ? [periodOf(days)] : divide(days, level - 1);
    });
  };
  const filled = all.filter(({ samples }) => samples.some((count) => count > 0));
  return divide(
    filled.sort((a, b) => a.number - b.number),
    compactedLengthsMs.length - 1,
  ).reverse();
}

function periodOf<Day extends SourceDay>(days: readonly Day[]): Period<Day> {
  const [first, last] = [(days[0] as Day).number, (days.at(-1) as Day).number];
  return {
    name: first === last ? dayName(first) : `${dayName(first)} to ${dayName(last)}`,
    days,
    span: { startMs: first * dayMs, lengthMs: (last + 1 - first) * dayMs },
    samples: samplesByGroup(days).reduce((sum, count) => sum + count),
  };
}

function samplesByGroup(days: readonly SourceDay[]): number[] {
  return Array.from({ length: groupCount }, (_, group) =>
    days.reduce((sum, { samples }) => sum + (samples[group] as number), 0),
  );
}
