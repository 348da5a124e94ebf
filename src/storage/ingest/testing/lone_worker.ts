/** The entry for requests of a worker that owns every shard, and hands its batches to `ingest`. */
import { createRemoteWriteMetrics } from '../../../formats/remote/index.ts';
import {
  type Clock,
  type Logger,
  Registry,
  seededRandom,
  silentLogger,
  systemClock,
} from '../../../lib/base/index.ts';
import { ClusterView, type PeerChannel } from '../../shards/index.ts';
import { OwnerWatch } from '../owner_watch.ts';
import { PartWriter } from '../pushed/part_writer.ts';
import { RemoteWrites } from '../pushed/remote_writes.ts';
import type { Router } from '../router.ts';

export function loneWorker(
  ingest: Router['ingest'],
  clock: Clock = systemClock,
  log: Logger = silentLogger,
): RemoteWrites {
  const view = new ClusterView('a', 1, clock);
  const deps = { view, router: { ingest, isOwn: () => true, owners: new OwnerWatch(view) }, clock, log };
  return new RemoteWrites({
    ...deps,
    partWriter: new PartWriter(deps),
    peers: {} as PeerChannel,
    metrics: createRemoteWriteMetrics(new Registry()),
    random: seededRandom(1),
  });
}
