/** Keeps blocks moving to and from the bucket, and makes it fail. None of this changes what the model expects. */
import type { Clients } from './clients.ts';

export function useBucket(clients: Clients): void {
  const { cluster, world } = clients;
  const { bucket } = cluster;
  const ignore = (): void => undefined;
  bucket.onRequest = (nodeId, operation, key) => {
    if (operation === 'get') return;
    cluster.note(`${nodeId} ${operation} ${key}`);
    if (key === 'cluster.json' && new TextDecoder().decode(bucket.objects.get(key)).includes('hasConflict'))
      cluster.fault(`${nodeId} reported a copy of the cluster, but there is none`);
    clients.count(`bucket ${operation}s`);
  };
  bucket.onHang = (durationMs) => void cluster.causes.during('bucket', cluster.pause(durationMs));
  // Blocks move once they are compacted, which would otherwise happen once a minute.
  clients.repeat(
    'compactions',
    8_000,
    async () =>
      void world
        .oneOf(cluster.withData)
        .use(({ admin }) => admin.cleanTombstones())
        .catch(ignore),
  );
  clients.repeat('recalls', 25_000, async () => {
    const type = clients.oneIn(3) ? 'recall' : 'resume';
    cluster.note(`====== ${type}`);
    void world
      .oneOf(cluster.withData)
      .use(({ admin }) => admin.bucket({ type }))
      .catch(ignore);
  });
  clients.repeat('bucket outages', 40_000, async () => {
    bucket.state = world.oneOf(['flaky', 'flaky', 'down', 'hung'] as const);
    cluster.note(`====== the bucket is ${bucket.state}`);
    await cluster.causes.during('bucket', cluster.pause(world.between(500, 8_000)));
    bucket.state = 'up';
  });
}
