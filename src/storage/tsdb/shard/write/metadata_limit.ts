/** The limit on a shard's metadata entries. Notes are never refused. */
import { FairPool, type OnRefusal } from '../../../../lib/base/index.ts';
import { type BatchMetadata, scopeText, sentMetadata } from '../../../../lib/model/index.ts';

const limits = { limit: 100_000 };

type Stored = ReadonlyMap<string, BatchMetadata>;

/** Only full shards have one. */
const pools = new WeakMap<Stored, FairPool<string>>();

/** For an entry whose name is new. The caller stores it if it is admitted. */
export function admitsMetadata(stored: Stored, entry: BatchMetadata, onRefusal?: OnRefusal): boolean {
  if (stored.size < limits.limit) {
    pools.delete(stored);
    return true;
  }
  const owner = sentMetadata(entry)?.owner;
  if (owner === undefined || (pools.get(stored) ?? newPool(stored)).take(limits, entry.metric, owner))
    return true;
  onRefusal?.('metadata', owner === '' ? '' : scopeText(JSON.parse(owner)));
  return false;
}

function newPool(stored: Stored): FairPool<string> {
  const pool = new FairPool<string>();
  for (const [name, entry] of stored) pool.set(name, sentMetadata(entry)?.owner ?? '');
  pools.set(stored, pool);
  return pool;
}
