/** The cluster module's network interface: gRPC, or the simulator's. */

import type { Clock, Logger } from '../../lib/base/index.ts';
import type { Calls, NodeHandlers, OlderMembers } from '../../lib/rpc/index.ts';
import { ClientPool, loadCredentials, NodeServer } from '../../lib/rpc/index.ts';
import type { PeerAdmission } from '../members/peer_admission.ts';
import type { ClusterOptions } from '../options.ts';
import { identityOf } from './protocol.ts';

export interface Transport {
  readonly pool: Calls;
  readonly healthPool: Calls;
  readonly server: Pick<NodeServer, 'start' | 'stop'>;
}

/** Nothing listens before `server.start`. Rejects when the files for TLS are unusable. */
export async function openGrpcTransport(
  options: ClusterOptions,
  handlers: NodeHandlers,
  deps: { readonly clock: Clock; readonly log: Logger },
  admission: PeerAdmission,
  {
    advertised,
    olderMembers,
  }: { readonly advertised?: (port: number) => string; readonly olderMembers?: OlderMembers } = {},
): Promise<Transport> {
  const identity = identityOf(options);
  const credentials = await loadCredentials(options.tls, deps);
  const { client, serverName } = credentials;
  const poolOptions = {
    identity,
    clusterId: () => admission.clusterId,
    credentials: client,
    serverName,
    olderMembers,
  };
  return {
    pool: new ClientPool(poolOptions, deps),
    healthPool: new ClientPool(poolOptions, deps),
    server: new NodeServer(
      { identity, credentials, handlers: admission.guard(handlers), advertised, olderMembers },
      deps,
    ),
  };
}
