/**
 * Which store holds a shard, and which worker opens it. The number of stores is fixed when the data directory is
 * created; the number of workers may be lower later.
 */

import type { Split } from '../../lib/model/index.ts';
export interface StoreLayout {
  readonly shards: number;
  readonly stores: number;
  readonly workers: number;
  /** The cluster's shards before its first split. Set by `noteSplits`. */
  unsplitShards?: number;
}

/** Each thread calls this before it uses a table with these splits. */
export function noteSplits(layout: StoreLayout, [first]: readonly Split[] = []): void {
  if (first !== undefined) layout.unsplitShards = first.from;
}

/** Both halves of a split shard are in their parent's store. */
export const storeOfShard = (shard: number, { stores, unsplitShards }: StoreLayout): number =>
  (unsplitShards === undefined ? shard : shard % unsplitShards) % stores;

export const workerOfShard = (shard: number, layout: StoreLayout): number =>
  storeOfShard(shard, layout) % layout.workers;

/** The stores that worker `index` opens. */
export function storesOfWorker(index: number, { stores, workers }: StoreLayout): number[] {
  const own: number[] = [];
  for (let store = index; store < stores; store += workers) own.push(store);
  return own;
}
