import type { ShardStore } from '../shard/shard_store.ts';

/** Gives `take` the owner's metadata, and from now on each record with the definitions that it needs, as a follower gets them. */
export function followRecords(
  owner: ShardStore,
  take: (record: Uint8Array) => Promise<void> | undefined,
): Promise<void> | undefined {
  const stream = owner.syncSource.stream(true);
  stream.follow();
  owner.setReplicator(async (bytes) => {
    const { definitions = [], record } = stream.prepare(bytes);
    await Promise.all([...definitions, record].map(take));
  });
  return take(owner.syncSource.metadataRecord(owner.metadata().values()));
}
