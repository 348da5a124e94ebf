/** Which store holds a shard, and which worker opens it. Data moves between stores only at a start: see docs/design/storage.md. */
import type { Split } from '../../lib/model/index.ts';

export interface StoreLayout {
  /** The count at the cluster's bootstrap. The shard table has the present one. */
  readonly shards: number;
  readonly stores: number;
  readonly workers: number;
  /** By shard, for the shards that existed when it was made. Without it, shards go to the stores in turn. */
  storeOf?: readonly number[] | undefined;
  /** A move may have left copies of shards in other stores. They must not be opened. */
  readonly hasLeftovers?: boolean;
  /** The cluster's shards before its first split. Set by `noteSplits`. */
  unsplitShards?: number;
}

/** Each thread calls this before it uses a table with these splits. */
export function noteSplits(layout: StoreLayout, [first]: readonly Split[] = []): void {
  if (first !== undefined) layout.unsplitShards = first.from;
}

/** Both halves of a split shard are in their parent's store. */
export function storeOfShard(shard: number, { stores, storeOf, unsplitShards }: StoreLayout): number {
  if (storeOf !== undefined) return storeOf[shard % storeOf.length] ?? 0;
  return (unsplitShards === undefined ? shard : shard % unsplitShards) % stores;
}

/** A short list in which the store of shard `s` is at `s % length`. */
export function storeCycle(layout: StoreLayout): number[] {
  const { stores, storeOf, unsplitShards } = layout;
  const length = storeOf?.length ?? unsplitShards ?? stores;
  const cycle = Array.from({ length }, (_, shard) => storeOfShard(shard, layout));
  const isInTurn = length % stores === 0 && cycle.every((store, shard) => store === shard % stores);
  return isInTurn ? cycle.slice(0, stores) : cycle;
}

export const workerOfShard = (shard: number, layout: StoreLayout): number =>
  storeOfShard(shard, layout) % layout.workers;

/** The stores that worker `index` opens. */
export function storesOfWorker(index: number, { stores, workers }: StoreLayout): number[] {
  const own: number[] = [];
  for (let store = index; store < stores; store += workers) own.push(store);
  return own;
}

export const storeFolder = (store: number): string => `store-${store}`;
