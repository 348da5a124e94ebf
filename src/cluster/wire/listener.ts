/** Decides where the cluster listener binds and which address the node advertises. */
import type { Logger } from '../../lib/base/index.ts';
import { addressInCertificate, advertisedAddress, parseHostPort } from '../../lib/rpc/index.ts';
import type { GroupNode } from '../control/group_node.ts';
import type { ClusterOptions } from '../options.ts';
import type { Transport } from './transport.ts';

/** Resolves with the address to advertise. Rejects when the listen address cannot be bound. */
export async function startListener(
  server: Transport['server'],
  options: ClusterOptions,
  stored: GroupNode,
  log: Logger,
): Promise<string> {
  const { advertiseAddress, tls } = options;
  let { listenAddress } = options;
  if (options.isLoopbackWhileAlone === true && !hasKnownPeers(options.nodeId, stored)) {
    listenAddress = `127.0.0.1:${parseHostPort(listenAddress, 'cluster listen address').port}`;
    log.info(
      { address: listenAddress },
      'The cluster port listens on loopback only because web authentication is on; set --cluster.secret-file to let other nodes join',
    );
  }
  const address = advertisedAddress({ listenAddress, advertiseAddress }, await server.start(listenAddress));
  return tls === undefined || advertiseAddress !== undefined ? address : addressInCertificate(address, tls);
}

function hasKnownPeers(nodeId: string, stored: GroupNode): boolean {
  const withData = stored
    .loggedState()
    .table?.shards.flatMap(({ replicas, holders }) => [...replicas, ...holders]);
  return [...(stored.group?.voters ?? []), ...(withData ?? [])].some((id) => id !== nodeId);
}
