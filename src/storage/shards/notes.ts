/** Notes are metadata entries that are logged and replicated with a shard's samples. */
import type { BatchMetadata } from '../../lib/model/index.ts';
import type { ShardReader } from '../tsdb/index.ts';

export const notesOf = (store: ShardReader, prefix: string): BatchMetadata[] =>
  [...store.metadata().values()].filter(({ metric }) => metric.startsWith(prefix));
