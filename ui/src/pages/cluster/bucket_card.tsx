import { useApi } from '../../api/hooks.ts';
import type { Verdict } from '../../api/types.ts';
import { RequestNotices } from '../../components/feedback.tsx';
import { Card, Stats } from '../../components/layout.tsx';
import { formatBytes, formatCount } from '../../lib/format.ts';

const stateTexts = {
  off: 'Not configured',
  waiting: 'Waiting until all nodes can use it',
  active: 'Active',
  recalling: 'Moving blocks back to local disks',
  recalled: 'Recalled; all blocks stay local',
};

interface BucketStatus {
  location: string;
  state: keyof typeof stateTexts;
  bucketBytes: number;
  localBytes: number;
  pendingBytes: number;
  nextDueMs?: number;
  cacheBytes: number;
  cacheHits: number;
  cacheMisses: number;
  requestsLastDay: number;
}

/** Renders nothing for a cluster that does not use a bucket. */
export function BucketCard({ verdict }: { verdict: Verdict }) {
  const query = useApi<BucketStatus>('cluster/bucket', {}, { refreshMs: 10_000 });
  const status = query.data?.data;
  if (!status || (status.state === 'off' && status.bucketBytes === 0)) return null;
  const reads = status.cacheHits + status.cacheMisses;
  const problem = verdict.problems.find(({ code }) => code.startsWith('bucket_'));
  const state = problem?.title ?? stateTexts[status.state];
  return (
    <>
      <RequestNotices query={query} what="the bucket's status" />
      <div className="bucket-card">
        <Card title="Bucket" aside={status.location ? `${status.location} · ${state}` : state}>
          <Stats
            values={{
              'In the bucket': formatBytes(status.bucketBytes),
              'Local, with replicas': formatBytes(status.localBytes),
              'Waiting to move': formatBytes(status.pendingBytes),
              ...(status.nextDueMs !== undefined && {
                'Next block due (UTC)': new Date(status.nextDueMs).toISOString().slice(0, 10),
              }),
              Cache: formatBytes(status.cacheBytes),
              'Cache hit rate': reads === 0 ? '–' : `${Math.floor((100 * status.cacheHits) / reads)}%`,
              'Requests in 24 hours': formatCount(status.requestsLastDay),
            }}
          />
        </Card>
      </div>
    </>
  );
}
