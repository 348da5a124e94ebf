/** All that a node's part in the cluster needs of the network: gRPC, or the simulator's. */
import type { Clock, Logger } from '../../base/index.ts';
import type { ClusterOptions } from '../options.ts';
import { identityOf } from '../protocol.ts';
import { ClientPool } from './client.ts';
import type { NodeHandlers } from './grpc_service.ts';
import { NodeServer } from './server.ts';
import { loadCredentials } from './tls.ts';

/** Calls to other nodes, by their addresses. */
export type Calls = Pick<ClientPool, 'call' | 'store' | 'execute' | 'abandon' | 'close'>;

export interface Transport {
  readonly pool: Calls;
  readonly server: Pick<NodeServer, 'start' | 'stop'>;
}

/** Nothing listens before `server.start`. Rejects when the files for TLS are unusable. */
export async function openGrpcTransport(
  options: ClusterOptions,
  handlers: NodeHandlers,
  deps: { readonly clock: Clock; readonly log: Logger },
): Promise<Transport> {
  const identity = identityOf(options);
  const credentials = await loadCredentials(options.tls, deps);
  const { client, serverName } = credentials;
  return {
    pool: new ClientPool({ identity, credentials: client, serverName }, deps),
    server: new NodeServer({ listenAddress: options.listenAddress, identity, credentials, handlers }, deps),
  };
}
