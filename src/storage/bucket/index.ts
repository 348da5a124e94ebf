export { bucketState, handleBucketSync } from './bucket_state.ts';
export { bucketActionCall, bucketCall, handleBucketCalls, storeActionCall } from './calls.ts';
export type { BucketSettings } from './parts.ts';
export { type BucketAccess, WorkerBucket } from './worker_bucket.ts';
