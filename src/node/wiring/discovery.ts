/** Wires the discovery of scrape targets and of external Alertmanagers. */
import { dirname } from 'node:path';
import {
  DiscoveryManager,
  PeerLists,
  PeerTargets,
  SharedDiscoveries,
  TargetAssigner,
  withLastTargets,
} from '../../actors/index.ts';
import { isLiving } from '../../cluster/index.ts';
import { createDiscovery, ProviderTrials } from '../../collect/discovery/index.ts';
import { AlertmanagerEndpoints } from '../../services/external_alertmanagers/index.ts';
import { listed } from '../config/config_summary.ts';
import type { ClusterContext } from './context.ts';

export interface DiscoveryServices {
  readonly discovery: DiscoveryManager;
  readonly providers: ProviderTrials;
  readonly peerLists: PeerLists;
  readonly targets: TargetAssigner;
  readonly endpoints: AlertmanagerEndpoints;
}

export function wireDiscovery(context: ClusterContext): DiscoveryServices {
  const { cluster, system, link, registry, discoveryDeps: deps } = context;
  const providers = new ProviderTrials(context.createDiscovery ?? createDiscovery, deps);
  const shared = new SharedDiscoveries(system, link, deps, providers.create);
  cluster.events.subscribe({ onTable: (table) => shared.setTable(table) });
  const targets = new TargetAssigner({ ...context, nodeId: cluster.nodeId });
  const onGroups = targets.setGroups.bind(targets);
  const peers = (): string[] =>
    cluster.members
      .all()
      .flatMap(({ state, meta }) => (state === 'alive' && meta.id !== cluster.nodeId ? meta.id : []));
  const peerLists = new PeerLists({ ...context, peers });
  const create = wirePeerTargets(context, peerLists).wrap(
    withLastTargets(providers.offering(shared.create), peerLists, 'scrape'),
  );
  return {
    peerLists,
    providers,
    targets,
    discovery: new DiscoveryManager(system, deps, { name: 'scrape', onGroups }, create),
    endpoints: new AlertmanagerEndpoints(() => ownAlertmanager(context), {
      system,
      registry,
      discovery: deps,
      create: withLastTargets(providers.offering(providers.create), peerLists, 'notify'),
    }),
  };
}

function wirePeerTargets(
  { cluster, calls, clock, flags, onStop }: ClusterContext,
  lists: PeerLists,
): PeerTargets {
  const { nodeId, members } = cluster;
  const peers = (): Map<string, boolean> | undefined => {
    if (!cluster.shards.readyForService) return undefined;
    if (members.get(nodeId)?.meta.role === 'witness') return new Map();
    const isRetired = (id: string): boolean => ['drained', 'forgotten'].includes(members.statusOf(id));
    const others = members
      .all()
      .filter(
        ({ state, meta }) =>
          meta.id !== nodeId && meta.role === 'node' && (isLiving(state) || !isRetired(meta.id)),
      );
    return new Map(others.map(({ state, meta }) => [meta.id, isLiving(state)]));
  };
  const targets = new PeerTargets({
    nodeId,
    calls,
    clock,
    lists,
    peers,
    directory: dirname(flags.configFile),
  });
  const follow = (): void => targets.followMembers();
  onStop(cluster.events.subscribe({ onMembers: follow, onTable: follow }));
  onStop(() => targets.stop());
  // Only the first node by ID reports a difference, because the status merges the problems of all nodes.
  cluster.problems.watch(() =>
    targets.differences().flatMap(({ files, nodes }) => {
      if (nodes.flat().some((id) => id < nodeId)) return [];
      const between = nodes.map(listed).sort().join(' and ');
      const message = `Target files [${listed(files)}] differ between ${between}. A target that any of them lists is scraped`;
      return { code: 'config_mismatch', severity: 'warning', message };
    }),
  );
  return targets;
}

/**
 * The URL at which the leader's built-in Alertmanager accepts alerts. Without a configuration it notifies nobody, and counting it
 * would keep an alert such as PrometheusNotConnectedToAlertmanagers from firing.
 */
function ownAlertmanager({ cluster, flags, web }: ClusterContext): string | undefined {
  if (flags.alertmanagerConfigFile === '') return undefined;
  const leader = cluster.raft.leader();
  const address = leader === undefined ? undefined : cluster.members.get(leader)?.meta.alertmanagerAddress;
  return address === undefined ? undefined : `${web.scheme}://${address}/api/v2/alerts`;
}
