/** Sums the workers' reports, for `/api/v1/cluster/bucket`. */

import { CodedError } from '../../lib/base/index.ts';
import type { BucketReport } from '../../lib/model/index.ts';

/** The cluster's state is the first of these that a worker reports, so a recall ends only when all have seen its end. */
const states = ['recalling', 'waiting', 'active', 'recalled'] as const;

export function bucketStatus(workers: readonly BucketReport[]): BucketReport {
  // Zeros would read as an empty bucket.
  if (workers.length === 0) throw new CodedError('unavailable', 'no node with data reported on the bucket');
  const sum = (field: Exclude<keyof BucketReport, 'location' | 'state' | 'nextDueMs'>): number =>
    workers.reduce((total, worker) => total + worker[field], 0);
  const { bucketBytes, bucketBlocks } = workers.reduce((a, b) => (b.bucketBytes > a.bucketBytes ? b : a));
  const dueMs = Math.min(...workers.map(({ nextDueMs = Infinity }) => nextDueMs));
  return {
    location: [...new Set(workers.flatMap(({ location }) => location || []))].sort().join(', '),
    state: states.find((state) => workers.some((worker) => worker.state === state)) ?? 'off',
    bucketBytes,
    bucketBlocks,
    localBytes: sum('localBytes'),
    pendingBytes: sum('pendingBytes'),
    ...(dueMs < Infinity && { nextDueMs: dueMs }),
    cacheBytes: sum('cacheBytes'),
    cacheHits: sum('cacheHits'),
    cacheMisses: sum('cacheMisses'),
    requestsLastDay: sum('requestsLastDay'),
  };
}
