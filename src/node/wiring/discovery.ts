/** Wires the discovery of scrape targets and of external Alertmanagers. */
import {
  DiscoveryManager,
  PeerLists,
  SharedDiscoveries,
  TargetAssigner,
  withLastTargets,
} from '../../actors/index.ts';
import { createDiscovery, ProviderTrials } from '../../collect/discovery/index.ts';
import { AlertmanagerEndpoints } from '../../services/external_alertmanagers/index.ts';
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
  const create = withLastTargets(providers.offering(shared.create), peerLists, 'scrape');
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
