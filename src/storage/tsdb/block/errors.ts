/** The coded errors of blocks. */
import { CodedError, errorText } from '../../../lib/base/index.ts';

/** A block can't be read or changed: `code` says why. */
export class BlockError extends CodedError {
  override readonly name = 'BlockError';
}

export const blockErrorCodes = {
  /** A stored page or index chunk is missing or not what was written; nothing of it is served. */
  damaged: 'window_damaged',
  /** The engine failed to read a page or index chunk; another attempt may succeed. */
  unreadable: 'window_unreadable',
  /** A block in the bucket cannot be read. This says nothing about the local disk. */
  bucket: 'bucket_unreadable',
  /** A block has left its shard since it was chosen; the work is to be planned again. */
  replaced: 'block_replaced',
  /** More deletions wait for compaction than the bound allows; the sender should try again later. */
  tombstonesFull: 'window_tombstones_full',
  /** The deletion has no matchers, too many of them, or an empty range. */
  badDeletion: 'window_bad_deletion',
} as const;

export function damaged(what: string, reason: string, cause?: unknown): BlockError {
  return new BlockError(blockErrorCodes.damaged, `${what}: ${reason}`, { cause });
}

export function unreadable(what: string, cause: unknown): BlockError {
  return new BlockError(blockErrorCodes.unreadable, `${what}: ${errorText(cause)}`, { cause });
}

/** Whether what is on the disk can't be read, or is not what was written. */
export function isDamage(error: unknown): boolean {
  if (!(error instanceof BlockError)) return false;
  return error.code === blockErrorCodes.damaged || error.code === blockErrorCodes.unreadable;
}

/** Whether the read succeeded, and the data is missing or differs from what was written. */
export function isMismatch(error: unknown): boolean {
  return error instanceof BlockError && error.code === blockErrorCodes.damaged;
}

export const isBucketError = (error: unknown): boolean =>
  error instanceof BlockError && error.code === blockErrorCodes.bucket;
