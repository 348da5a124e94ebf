import type { BatchMetadata } from '../../lib/model/index.ts';
import { metadataShard } from '../../storage/ingest/index.ts';
import type { HostedShards } from '../../storage/shards/index.ts';

/** The metadata in a worker's shards. Both halves of a split shard inherit all of it, but only one gets its updates. */
export function* storedMetadata(hosted: HostedShards): Generator<BatchMetadata> {
  for (const shard of hosted.hosted) {
    const store = hosted.store(shard);
    for (const stored of store?.metadata().values() ?? [])
      if (!store?.splits || metadataShard(stored, hosted.shardCount) === shard) yield stored;
  }
}
