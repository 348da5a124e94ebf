/** Decides where the cluster listener binds and which address the node advertises. */
import type { Logger } from '../../lib/base/index.ts';
import {
  addressInCertificate,
  advertisedAddress,
  ClusterOptionError,
  formatHostPort,
  onLoopback,
  parseHostPort,
} from '../../lib/rpc/index.ts';
import type { GroupNode } from '../control/group_node.ts';
import { type ClusterOptions, seedsOf } from '../options.ts';
import type { Transport } from './transport.ts';

/** Resolves with the address to advertise. Rejects when the listen address cannot be bound, or may not be. */
export async function startListener(
  server: Transport['server'],
  options: ClusterOptions,
  stored: GroupNode,
  log: Logger,
): Promise<string> {
  const { advertiseAddress, tls } = options;
  const listenAddress = allowedAddress(options, stored, log);
  const address = advertisedAddress({ listenAddress, advertiseAddress }, await server.start(listenAddress));
  return tls === undefined || advertiseAddress !== undefined ? address : addressInCertificate(address, tls);
}

function allowedAddress(options: ClusterOptions, stored: GroupNode, log: Logger): string {
  const { listenAddress, nodeId, expect } = options;
  const { host, port } = parseHostPort(listenAddress, 'cluster listen address');
  if (options.isLoopbackOnly !== true || onLoopback(host) === host) return listenAddress;
  // On loopback, such a node would silently lose its peers.
  if (seedsOf(options) !== undefined || expect > 1 || hasKnownPeers(nodeId, stored))
    throw new ClusterOptionError(
      `refusing to listen on ${listenAddress} without a secret or TLS: anyone who reaches it could read and delete all data. ` +
        'Give every node the same --cluster.secret-file (openssl rand -hex 32 > secret). ' +
        'To join nodes that run without one, set --cluster.insecure or TORCHRING_CLUSTER_INSECURE=true',
    );
  const address = formatHostPort({ host: onLoopback(host), port });
  log.info(
    { address },
    'The cluster port listens on loopback only; set --cluster.secret-file to let other nodes join',
  );
  return address;
}

function hasKnownPeers(nodeId: string, stored: GroupNode): boolean {
  const withData = stored
    .loggedState()
    .table?.shards.flatMap(({ replicas, holders }) => [...replicas, ...holders]);
  return [...(stored.group?.voters ?? []), ...(withData ?? [])].some((id) => id !== nodeId);
}
