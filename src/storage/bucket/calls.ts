/** The calls about the bucket, and the actions on stores, which the bucket completes. */
import {
  type CallHandlers,
  type LocalCall,
  localCall,
  type WorkerCall,
  workerCall,
} from '../../lib/calls/index.ts';
import type { BucketAction, BucketOutcome, BucketReport } from '../../lib/model/index.ts';
import {
  actOnStores,
  type ClusterView,
  type DeletionBounds,
  type HostedShards,
  type StoreAction,
} from '../shards/index.ts';
import type { WorkerBucket } from './worker_bucket.ts';

const slow = { deadlineMs: 600_000 };
export const bucketCall: WorkerCall<void, BucketReport> = workerCall('bucket');
export const bucketActionCall: LocalCall<BucketAction, BucketOutcome> = localCall('bucketAction', slow);
export const storeActionCall: LocalCall<StoreAction, DeletionBounds | undefined> = localCall(
  'storeAction',
  slow,
);

type Parts = { calls: CallHandlers; bucket: WorkerBucket; hosted: HostedShards; view: ClusterView };

export function handleBucketCalls({ calls, bucket, hosted, view }: Parts): void {
  calls.handle(bucketCall, () => [bucket.report()]);
  calls.handle(bucketActionCall, (action) => bucket.act(action));
  calls.handle(storeActionCall, async (action) => {
    const bounds = await actOnStores(hosted, view, action);
    await bucket.complete(action);
    return bounds;
  });
}
