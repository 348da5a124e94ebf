/** Derives the options of cluster membership from the flags. */
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { ClusterOptions } from '../../cluster/index.ts';
import { formatHostPort, parseHostPort } from '../../lib/rpc/index.ts';
import { hostAndPort } from '../../server/web/index.ts';
import type { PodPeers } from '../../services/kubernetes/index.ts';
import { seedAddresses } from '../flags/cluster_flags.ts';
import { isLoopbackOnly, readSecrets } from '../peers/cluster_secret.ts';
import { version } from '../version.ts';
import { tlsFiles } from '../worker/worker_settings.ts';
import type { NodeContext } from './context.ts';

interface StartState {
  /** The address of the first HTTP listener. */
  readonly httpAddress: string;
  readonly zone: string;
  readonly configHash: string;
  readonly lostPowerSinceMs: number | undefined;
  readonly hasStores: boolean;
  /** Set with `--kubernetes.pod`. */
  readonly peers: PodPeers | undefined;
}

export function clusterOptions({ flags, settings }: NodeContext, state: StartState): ClusterOptions {
  // All pods of a StatefulSet have the same seeds. With one replica, the first has to bootstrap and later ones to join.
  const isOnlyPod =
    flags.kubernetesStatefulSet !== '' &&
    flags.clusterExpect <= 1 &&
    settings.nodeId === `${flags.kubernetesStatefulSet}-0`;
  const secrets = readSecrets(flags);
  return {
    nodeId: settings.nodeId,
    clusterName: flags.clusterName,
    ...secrets,
    listenAddress: flags.clusterListenAddress,
    isLoopbackOnly: isLoopbackOnly(flags, secrets.secret),
    advertiseAddress: flags.clusterAdvertiseAddress === '' ? undefined : flags.clusterAdvertiseAddress,
    httpAddress: reachableAddress(state.httpAddress),
    alertmanagerAddress: reachableAddress(flags.alertmanagerListenAddress),
    zone: state.zone,
    role: flags.clusterRole,
    copies: flags.clusterReplicationFactor,
    replaceAfterMs: flags.clusterReplaceAfterMs,
    isDemotionOn: flags.clusterDemotion,
    minInSync: flags.clusterMinInSync,
    version,
    configHash: state.configHash,
    join: isOnlyPod ? [] : seedAddresses(flags),
    expect: flags.clusterExpect,
    holdsVersion: flags.clusterHoldVersion,
    shards: settings.layout.shards,
    hasStores: state.hasStores,
    dataPath: join(settings.dataPath, 'control'),
    lostPowerSinceMs: state.lostPowerSinceMs,
    tls: tlsFiles(flags),
    ...(state.peers && podOptions(flags, state.peers, state.httpAddress)),
  };
}

function podOptions(
  flags: NodeContext['flags'],
  peers: PodPeers,
  httpAddress: string,
): Partial<ClusterOptions> {
  const { host, port } = parseHostPort(flags.clusterListenAddress, '--cluster.listen-address');
  // A pod's host name does not resolve in other pods.
  const ownHost = isWildcard(host) ? hostname() : host;
  return {
    httpAddress: reachableAddress(httpAddress, ownHost),
    alertmanagerAddress: reachableAddress(flags.alertmanagerListenAddress, ownHost),
    expect: peers.expect,
    // The only node has no seeds, so that it bootstraps alone. Later nodes call it.
    findSeeds:
      peers.expect === 1
        ? undefined
        : () => peers.addresses().map((ip) => formatHostPort({ host: ip, port })),
  };
}

const isWildcard = (host: string): boolean => host === '' || host === '0.0.0.0' || host === '::';

/** The address to advertise for a listener: `ownHost` replaces a wildcard. */
export function reachableAddress(address: string, ownHost: string = hostname()): string {
  const { host, port } = hostAndPort(address);
  return formatHostPort({ host: isWildcard(host) ? ownHost : host, port });
}
