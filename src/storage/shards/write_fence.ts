/** The cluster state under which a write was planned. The ShardActor checks it in the turn in which it appends. */
import { CodedError } from '../../lib/base/index.ts';
import type { WriteBatch } from '../../lib/model/index.ts';
import { type AppendOptions, hasDeltas, isAnyInRanges, splitError } from '../tsdb/index.ts';
import type { ClusterView } from './cluster_view.ts';
import { actorErrorCodes, missedDeletionError, notOwnerError } from './errors.ts';
import { type WriteKind, writeKinds } from './write_kinds.ts';

export interface WriteFence {
  readonly shard: number;
  /** The owner's sample epoch. */
  readonly epoch: number;
  readonly splits: number;
  readonly placedSince: number;
  /** That of the write's origin, or else the last one known at this attempt. */
  readonly lastDeletion: number;
}

/** One attempt to append a batch to a shard. */
export interface Write {
  readonly kind: WriteKind;
  readonly fence: WriteFence;
  readonly batch: WriteBatch;
  /** An earlier attempt may have stored some of the samples, or a client's write has lost its place in the order. */
  readonly isRepeated: boolean;
  /** The samples' own epoch, if they are merged. */
  readonly epoch?: number | undefined;
  readonly encoded?: AppendOptions['encoded'];
}

export function fenceOf(
  view: ClusterView,
  shard: number,
  lastDeletion: number = view.deletions.last,
): WriteFence {
  const { splits, placedSince } = view;
  return { shard, epoch: view.sampleEpoch(shard), splits, placedSince, lastDeletion };
}

/** Totals of deltas and the choice between senders need all samples of a series in one shard. */
export const needsExactPlacement = (kind: WriteKind, batch: WriteBatch): boolean =>
  writeKinds[kind].hasSenders === true || hasDeltas(batch);

/** The choice between redundant senders judges their out-of-order samples itself. */
export const mayBeOvertaken = ({ kind, isRepeated }: Write): boolean => kind === 'client' && isRepeated;

export function dropsDeleted({ kind, isRepeated }: Write): boolean {
  const { ifDeleted } = writeKinds[kind];
  return ifDeleted === 'drop' || (ifDeleted === 'dropIfRepeated' && isRepeated);
}

/** The part of the fence that must also hold at the acknowledgement, because a former owner replicates to no one. */
export function assertOwner(view: ClusterView, { shard, epoch, splits }: WriteFence): void {
  if (!view.isAt(splits)) throw splitError();
  if (!view.owns(shard) || view.sampleEpoch(shard) !== epoch) throw notOwnerError(shard, view.self);
}

/** Throws a CodedError that makes the router plan the write again. */
export function assertFence(view: ClusterView, { kind, fence, batch }: Write): void {
  const { placedSince, deletions, self } = view;
  assertOwner(view, fence);
  // Queries with this node's older placement rules would treat a series that now spans two shards as whole.
  if (fence.placedSince > placedSince) throw stale(`${self} has not received the placement rules yet`);
  if (fence.placedSince < placedSince && needsExactPlacement(kind, batch))
    throw stale('the batch was split by former placement rules');
  // Applied later, that deletion would remove samples that were written after it.
  if (kind === 'merge' && fence.lastDeletion > deletions.last) throw missedDeletionError(self);
  if (writeKinds[kind].ifDeleted === 'retry' && isAnyInRanges(batch, deletions.after(fence.lastDeletion)))
    throw stale('a deletion of its samples has overtaken the write');
}

const stale = (reason: string): CodedError => new CodedError(actorErrorCodes.unavailable, reason);
