/** The store as the model tests open it: whatever is maintained is read from a snapshot when it is opened again. */
import { openStoreDirectory } from '../shard/store/store_directory.ts';
import { storeOptions } from './fixtures.ts';
import type { OpenedStore, StoreConditions } from './shard_world.ts';

export function openModelStore(path: string, conditions: StoreConditions): Promise<OpenedStore> {
  return openStoreDirectory(path, storeOptions({ ...conditions, snapshotSamplesMin: 1 }));
}
