/** Shows in the status what a store has left to do after a split. */
import type { Problem } from '../../lib/base/index.ts';
import type { StoreDirectory } from '../tsdb/index.ts';

export function splitProblems(store: string, { splitter }: StoreDirectory): Problem[] {
  const { splits, walCopies } = splitter.record;
  const shared = splits.length === 0 ? [] : splitter.sharedBytes();
  if (walCopies.length + shared.length === 0) return [];
  const megabytes = Math.ceil(shared.reduce((sum, bytes) => sum + bytes, 0) / 1e6);
  const message = `${store} is finishing a shard split. WALs to copy: ${walCopies.length}, blocks to rewrite: ${shared.length} (${megabytes} MB)`;
  return [{ code: 'split_in_progress', severity: 'warning', message }];
}
