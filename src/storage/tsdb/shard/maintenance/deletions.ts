/** Removes deleted samples from a shard, and from batches that were read before the deletion. */

import type { ByteWriter, Clock } from '../../../../lib/base/index.ts';
import {
  type Labels,
  type Matcher,
  matchesAll,
  type PastChanges,
  type WriteBatch,
} from '../../../../lib/model/index.ts';
import type { BlockSet } from '../../block/block_set.ts';
import { BlockError, blockErrorCodes } from '../../block/errors.ts';
import { assertDeletion } from '../../block/format/tombstone.ts';
import { tombstonesMax } from '../../block/limits.ts';
import type { GroupCommit } from '../../group_commit.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { encodeDeletion } from '../../wal/record.ts';
import { lastDeletionOperation } from '../../wal/state.ts';
import type { SeriesReads } from '../read/series_reads.ts';
import type { ShardWriter } from '../write/shard_writer.ts';

/** The samples of the matching series in a time range, both ends included. */
export interface DeletedRange {
  readonly matchers: readonly Matcher[];
  readonly fromMs: number;
  readonly toMs: number;
}

interface Parts {
  readonly shard: number;
  readonly head: HeadStore;
  readonly blocks: BlockSet;
  readonly bySeries: SeriesReads;
  readonly commit: GroupCommit;
  readonly payload: ByteWriter;
  readonly pastChanges: Pick<PastChanges, 'note'>;
  readonly clock: Clock;
  readonly writer: ShardWriter;
}

const durable = { sync: true, isKept: true } as const;

/**
 * Takes effect in memory before it returns. `lastDeletion` is written after the ranges and before any later sample, so a crash
 * in between only repeats them. If the disk refuses, all of it stays in effect and is written later.
 */
export async function deleteRanges(
  parts: Parts,
  ranges: readonly DeletedRange[],
  lastDeletion?: number,
): Promise<void> {
  // The cluster has committed a numbered deletion, so a failing disk must not keep it from taking effect.
  if (lastDeletion === undefined || !parts.commit.isInTrouble) parts.commit.assertReady();
  for (const { matchers, fromMs, toMs } of ranges) assertDeletion(matchers, fromMs, toMs);
  const writes = ranges.map((range) => deleteRange(parts, range));
  if (lastDeletion !== undefined) {
    parts.blocks.copies.lastDeletion = lastDeletion;
    writes.push(parts.commit.write([lastDeletionOperation(parts.shard, lastDeletion)], durable));
  }
  await Promise.all(writes);
  await parts.blocks.storage.copyDeletions();
}

function deleteRange(parts: Parts, range: DeletedRange): Promise<void> {
  const { shard, head, blocks, commit } = parts;
  const { matchers, fromMs, toMs } = range;
  // Out-of-order samples may be all there is, and are older than the floor.
  const newestMs = Math.min(toMs, Math.max(head.maxTimeMs(shard), head.floorMs(shard)));
  // One write for the head and the blocks, so that a sample that lost a conflict never becomes visible.
  return blocks.delete(matchers, fromMs, toMs, (alongside) => {
    parts.pastChanges.note(fromMs, parts.clock.nowMs());
    parts.bySeries.noteDeletion(matchers, fromMs, toMs);
    // The WAL may still have flushed samples, and a replay takes them if damage has destroyed the flush state.
    const floorMs = head.floorMs(shard);
    const mayBeFlushed = fromMs < floorMs || (alongside.length > 0 && Number.isFinite(floorMs));
    if (head.delete(shard, matchers, fromMs, toMs) === 0 && !mayBeFlushed)
      return commit.write(alongside, durable);
    const onDeletion = blocks.storage.deletions.noteRecord;
    return parts.writer.write(0, newestMs, () => encodeDeletion(parts.payload, range), {
      ...durable,
      alongside,
      onDeletion,
    });
  });
}

/** Throws BlockError (`window_tombstones_full`). Checked before a deletion is committed: afterwards no replica may refuse it. */
export function assertRoomForTombstones(blocks: BlockSet): void {
  if (blocks.deletions.length < tombstonesMax) return;
  throw new BlockError(blockErrorCodes.tombstonesFull, `${tombstonesMax} deletions wait for compaction`);
}

function keptBy(
  { series, refs, timestamps }: WriteBatch,
  ranges: readonly DeletedRange[],
): (_: unknown, i: number) => boolean {
  const byRef = new Map<number, readonly DeletedRange[]>();
  for (const ref of new Set(refs)) {
    const labels = series.at(ref) as Labels;
    byRef.set(
      ref,
      ranges.filter(({ matchers }) => matchesAll(matchers, labels)),
    );
  }
  return (_: unknown, i: number): boolean => {
    const timeMs = timestamps[i] as number;
    return !byRef.get(refs[i] as number)?.some(({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs);
  };
}

interface KeptSamples {
  readonly batch: WriteBatch;
  /**
   * Moves the verdicts on the kept samples to their places in the given batch. The others get 0, which is `ok`. It does
   * not read that batch, whose columns may have been reused.
   */
  readonly inPlaces: (verdicts: Uint8Array) => Uint8Array;
}

export function withoutRanges(batch: WriteBatch, ranges: readonly DeletedRange[]): KeptSamples {
  const areKept = Array.from(batch.refs, keptBy(batch, ranges));
  return {
    batch: filtered(batch, (_, i) => areKept[i] === true),
    inPlaces: (verdicts) => {
      let next = 0;
      return Uint8Array.from(areKept, (isKept) => (isKept ? (verdicts[next++] as number) : 0));
    },
  };
}

export function isAnyInRanges(batch: WriteBatch, ranges: readonly DeletedRange[]): boolean {
  return ranges.length > 0 && !batch.refs.every(keptBy(batch, ranges));
}

function filtered(batch: WriteBatch, isKept: (_: unknown, i: number) => boolean): WriteBatch {
  const { refs, timestamps, values, startTimes } = batch;
  // Values move as integers, so that a stale marker keeps its bits.
  const bits = new BigUint64Array(values.buffer, values.byteOffset, refs.length);
  const { histograms: all, ...rest } = batch;
  const histograms = all?.pick([...refs.keys()].filter(isKept));
  return {
    ...rest,
    refs: refs.filter(isKept),
    timestamps: timestamps.filter(isKept),
    values: new Float64Array(bits.filter(isKept).buffer),
    ...(histograms && { histograms }),
    ...(startTimes && { startTimes: startTimes.filter(isKept) }),
  };
}
