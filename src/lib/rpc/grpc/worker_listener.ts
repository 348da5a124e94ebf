/**
 * A worker's own gRPC listener, and its connections to those of other nodes. Each connection carries one stream of
 * the channel. It has no keepalive: the channel pings only while requests are pending.
 */

import { Metadata } from '@grpc/grpc-js';
import { errorText } from '../../base/index.ts';
import { formatHostPort, type HostPort } from '../address.ts';
import { closedError, type Pipe } from '../channel/pipe.ts';
import { TransportError, transportErrorCodes } from '../errors.ts';
import { clusterIdMismatch, identityHeaders } from '../identity.ts';
import { connectMsMin } from '../limits.ts';
import type { ListenerDeps, ListenerOptions, WorkerListener } from '../listener_types.ts';
import { CallProof } from './call_proof.ts';
import { clientPipe, openStream } from './channel_pipes.ts';
import type { CallContext } from './grpc_service.ts';
import { newClient } from './new_client.ts';
import { RpcServer } from './server.ts';
import { fromServiceError } from './status.ts';
import { loadCredentials, type TransportCredentials } from './tls.ts';

export async function listen(options: ListenerOptions, deps: ListenerDeps): Promise<WorkerListener> {
  const credentials = await loadCredentials(options.tls, deps);
  const channel = (pipe: Pipe, { from, clusterId = '' }: CallContext): void => {
    const mismatch = clusterIdMismatch(deps.clusterId(), clusterId);
    if (mismatch !== undefined) throw new TransportError(transportErrorCodes.refused, mismatch);
    deps.onCaller(from, pipe);
  };
  const { olderMembers } = deps;
  const advertised = (port: number): string =>
    formatHostPort({ host: deps.advertisedHost?.() ?? options.host, port });
  const server = new RpcServer(
    { identity: options.identity, credentials, channel, advertised, olderMembers },
    deps,
  );
  try {
    return {
      port: await listenOnFirstFree(server, options),
      dial: (target) => dial(target, credentials, options, deps),
      close: () => server.stop(),
    };
  } catch (error) {
    server.stop();
    throw error;
  }
}

async function listenOnFirstFree(server: RpcServer, { host, ports = [] }: ListenerOptions): Promise<number> {
  for (const port of ports.length > 0 ? ports : [0]) {
    try {
      return await server.start(formatHostPort({ host, port }));
    } catch (error) {
      if (!errorText(error).includes('EADDRINUSE')) throw error;
    }
  }
  const message = `every port of --cluster.worker-ports=${ports[0]}-${ports.at(-1)} is in use`;
  throw new TransportError(transportErrorCodes.listen, message);
}

function dial(
  target: HostPort,
  credentials: TransportCredentials,
  { identity }: ListenerOptions,
  { clock, clusterId, olderMembers }: ListenerDeps,
): Promise<Pipe> {
  const address = formatHostPort(target);
  // The library's retries would add a layer to every packet, and the caller dials again anyway.
  const client = newClient(address, credentials.client, credentials.serverName, { 'grpc.enable_retries': 0 });
  const metadata = Metadata.fromHttp2Headers(identityHeaders(identity, clusterId()));
  const stream = openStream(
    client,
    metadata,
    new CallProof({ client, address, metadata, identity, olderMembers }),
  );
  return new Promise((resolve, reject) => {
    const timer = clock.after(connectMsMin, () => {
      reject(closedError(`call to ${address}: connection timed out`));
      stream.cancel();
    });
    const failureOf = (error: unknown): TransportError => fromServiceError(error, address);
    const pipe = clientPipe(stream, failureOf, () => client.close());
    pipe.listen(
      () => undefined,
      (error) => {
        timer.cancel();
        reject(error);
      },
    );
    // The server sends its headers once it has accepted the stream. A proxy's error page has headers too.
    stream.once('metadata', (headers: Metadata) => {
      if (!String(headers.get('content-type')[0]).startsWith('application/grpc')) return;
      timer.cancel();
      resolve(pipe);
    });
  });
}
