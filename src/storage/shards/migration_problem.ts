/** Shows in the status how far a store has moved its blocks into files. */
import type { Problem } from '../../lib/base/index.ts';
import type { StoreDirectory } from '../tsdb/index.ts';

export function migrationProblems(store: string, { migration }: StoreDirectory): Problem[] {
  const { blocks, blocksLeft, bytesLeft, failure } = migration.progress;
  if (blocksLeft === 0) return [];
  const progress = `${blocks - blocksLeft} of ${blocks} done, ${Math.ceil(bytesLeft / 2 ** 20)} MiB left`;
  const trouble = failure === undefined ? '' : `. The last attempt failed: ${failure}`;
  const message = `${store} is moving its blocks into files: ${progress}${trouble}`;
  return [{ code: 'storage_migrating', severity: 'warning', message }];
}
