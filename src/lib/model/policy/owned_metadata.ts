/**
 * Metadata of a tenant or restricted writer. A shard keeps it as a note whose name has the writer's scope, so that no other
 * writer can replace it.
 */
import type { BatchMetadata } from '../batch/batch_extras.ts';
import { notePrefix, type WriteBatch } from '../batch/write_batch.ts';
import type { SeriesScope } from './series_scope.ts';

const prefix = `${notePrefix}metadata/`;

export function withOwnedMetadata(batch: WriteBatch, owner: SeriesScope | undefined): WriteBatch {
  if (owner === undefined || batch.metadata === undefined) return batch;
  const start = `${prefix}${JSON.stringify(owner)}\n`;
  // An empty help text would delete the note.
  return {
    ...batch,
    metadata: batch.metadata.map((one) => ({ ...one, metric: start + one.metric, help: `=${one.help}` })),
  };
}

/** A stored entry as it was sent, and its owner's scope as JSON, or ''. Undefined for other kinds of note. */
export function sentMetadata(stored: BatchMetadata): { entry: BatchMetadata; owner: string } | undefined {
  const { metric, help } = stored;
  if (!metric.startsWith(prefix))
    return metric.startsWith(notePrefix) ? undefined : { entry: stored, owner: '' };
  const end = metric.indexOf('\n');
  return {
    entry: { ...stored, metric: metric.slice(end + 1), help: help.slice(1) },
    owner: metric.slice(prefix.length, end),
  };
}
