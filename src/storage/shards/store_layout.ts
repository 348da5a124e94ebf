/**
 * Which store holds a shard, and which worker opens it. The number of stores is fixed when the data directory is
 * created; the number of workers may be lower later.
 */
export interface StoreLayout {
  readonly shards: number;
  readonly stores: number;
  readonly workers: number;
}

export const storeOfShard = (shard: number, { stores }: StoreLayout): number => shard % stores;

export const workerOfShard = (shard: number, layout: StoreLayout): number =>
  storeOfShard(shard, layout) % layout.workers;

/** The stores that worker `index` opens. */
export function storesOfWorker(index: number, { stores, workers }: StoreLayout): number[] {
  const own: number[] = [];
  for (let store = index; store < stores; store += workers) own.push(store);
  return own;
}
