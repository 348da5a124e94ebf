import { bucketReason, type ShardFault } from '../../../lib/model/index.ts';

/** An executor of release 0.8.0 names the kind of a shard's fault only in its reason. */
export function faultKindFrom0_8(reason: string): ShardFault['kind'] {
  if (reason.startsWith('has yet to')) return 'doubt';
  if (reason.startsWith('lost samples to disk damage')) return 'lost';
  return reason.startsWith(bucketReason) ? 'bucket' : 'unreadable';
}
