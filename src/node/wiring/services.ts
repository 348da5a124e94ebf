/**
 * Starts every service that depends on the cluster. The whole-node simulator runs this too, so services take time
 * and randomness from the context.
 */

import { handleActivityCalls, type QueryService } from '../../actors/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';
import type { Calls } from '../../lib/calls/index.ts';
import { NodeLink } from '../../lib/runtime/index.ts';
import type { Capacity } from '../../services/capacity/index.ts';
import type { StoredDashboards } from '../../services/dashboards/index.ts';
import type { ClusterStatus } from '../../services/status/index.ts';
import type { Takeover } from '../../services/takeover/index.ts';
import { PresentTable } from '../../storage/shards/index.ts';
import { ConfigApplier } from '../config/config_applier.ts';
import { createCalls } from '../peers/call_transport.ts';
import { ClusterRecovery } from '../peers/cluster_recovery.ts';
import { watchClusterWarnings } from '../peers/cluster_warnings.ts';
import { actorTransport } from '../peers/node_transport.ts';
import { peerHandlers } from '../peers/peer_handlers.ts';
import { releaseOwnership } from '../peers/release_ownership.ts';
import { type AlertingServices, wireAlerting } from './alerting.ts';
import { wireCapacity } from './capacity.ts';
import type { ClusterContext, StopStep } from './context.ts';
import { wireDashboards } from './dashboards.ts';
import { type DiscoveryServices, wireDiscovery } from './discovery.ts';
import { wireDisk } from './disk.ts';
import { wireHealth } from './health.ts';
import { wireMemory } from './memory.ts';
import { wireMonitors } from './monitors.ts';
import { wirePolicy } from './policy.ts';
import { wirePushgateway } from './pushgateway.ts';
import { wireQueries } from './queries.ts';
import { wireSettings } from './settings.ts';
import { wireShadow } from './shadow.ts';
import { wireSlos } from './slos.ts';
import { exchangeSplits, followSplits } from './splits.ts';
import { wireStatus } from './status.ts';
import { type StorageServices, wireStorage } from './storage.ts';
import { type TakeoverAccess, wireTakeover } from './takeover.ts';

/** How long a stop waits for scrapes and notifications together. The other steps need the rest of its 30 s. */
const inFlightMs = 21_500;

export interface NodeServices extends DiscoveryServices, AlertingServices, StorageServices {
  readonly cluster: ClusterNode;
  readonly calls: Calls;
  readonly recovery: ClusterRecovery;
  readonly externalUrl: string;
  readonly queries: QueryService;
  readonly storedDashboards: StoredDashboards;
  readonly capacity: Capacity;
  readonly status: ClusterStatus;
  /** Undefined without `--take-over`. */
  readonly takeover: Takeover | undefined;
  readonly pushgateway: ReturnType<typeof wirePushgateway>;
  /** Nothing is scraped or evaluated until this has applied a configuration. */
  readonly applier: ConfigApplier;
  /** Stops the services. The caller leaves the cluster and stops the workers afterwards. */
  readonly stop: () => Promise<void>;
}

export function startServices(
  node: Omit<ClusterContext, 'link' | 'calls' | 'onStop'>,
  access?: TakeoverAccess,
): NodeServices {
  const { cluster, system, externalUrl, clock } = node;
  const stopSteps: StopStep[] = [];
  const link = new NodeLink(system, actorTransport(cluster), cluster.nodeId);
  const calls = createCalls(node);
  const context: ClusterContext = { ...node, link, calls, onStop: (step) => stopSteps.unshift(step) };
  // Storage may report that it has caught up before the applier exists.
  let tellWorkers = (): void => undefined;

  followSplits(context);
  const table = new PresentTable(cluster.raft, clock);
  const queries = wireQueries(context, table);
  const discovery = wireDiscovery(context);
  const alerting = wireAlerting(context, table, discovery.endpoints);
  const storage = wireStorage(context, () => tellWorkers());
  handleActivityCalls(calls, queries, cluster.nodeId);
  const services = { ...discovery, ...alerting, ...storage, cluster, externalUrl, queries };

  watchClusterWarnings(context);
  wireHealth(context, discovery.targets, {
    discovery: discovery.providers,
    alertmanager: discovery.endpoints.outside,
  });
  cluster.peers.handle(peerHandlers({ ...context, ...services }));
  wireMonitors(context);
  wireMemory(context);
  exchangeSplits(context);
  const applier = new ConfigApplier(
    {
      ...context,
      ...services,
      seriesLimits: wirePolicy(context),
      agreement: wireSettings(context, () => tellWorkers()),
    },
    context.flags,
  );
  tellWorkers = () => applier.tellWorkers();
  context.onStop(() => applier.stop());
  wireDisk(context, storage.gaps);
  context.onStop(() => releaseOwnership(context));
  const pushgateway = wirePushgateway(context, () => applier.config?.prometheus, discovery.targets);
  wireShadow(context, alerting.unsent, () => applier.config?.prometheus);
  wireSlos(context, alerting.ruleCatalog, () => applier.config?.prometheus.storage);
  const capacity = wireCapacity(context, alerting.rules, applier);
  const takeover = access && wireTakeover(context, access, { ...services, applier, capacity });
  const status = wireStatus(context, alerting, queries, takeover);

  const stop = async (): Promise<void> => {
    const budget = { inFlightMs };
    for (const step of stopSteps) await step(budget);
  };
  const recovery = new ClusterRecovery(context);
  return {
    ...services,
    calls,
    applier,
    pushgateway,
    status,
    capacity,
    takeover,
    recovery,
    storedDashboards: wireDashboards(context, alerting.owners, alerting.inventory),
    stop,
  };
}
