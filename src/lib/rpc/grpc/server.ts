/** A gRPC listener that serves the channel. It checks who calls before anything else. */

import type { Http2Server } from 'node:http2';
import type { Socket } from 'node:net';
import type { DescService } from '@bufbuild/protobuf';
import { create } from '@bufbuild/protobuf';
import {
  type ServerOptions as GrpcOptions,
  type handleUnaryCall,
  logVerbosity,
  Metadata,
  Server,
  type ServiceError,
  setLogVerbosity,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import {
  type ChallengeRequest,
  type ChallengeResponse,
  ChallengeResponseSchema,
  ChannelService,
} from '../../../../proto/gen/torchring/v1/channel_pb.ts';
import type { Clock, Logger } from '../../base/index.ts';
import { formatHostPort, parseHostPort, wildcardHost } from '../address.ts';
import { Challenges, proofHeader, secretDiffers } from '../challenge.ts';
import { checkedPipe, type Pipe } from '../channel/pipe.ts';
import { fixedProofHeader, fixedProofRefusal, type OlderMembers } from '../compat/fixed_proof.ts';
import { codedError, TransportError, transportErrorCodes } from '../errors.ts';
import { type ClusterIdentity, clusterIdHeader, fromHeader, refusalOf } from '../identity.ts';
import { flowWindowBytes, messageBytesMax } from '../limits.ts';
import { LogThrottle } from '../throttled_log.ts';
import { channelMethod, type ServerStream, serverPipe, shardHeader } from './channel_pipes.ts';
import { type CallContext, grpcServiceDefinition, type NodeHandlers } from './grpc_service.ts';
import { refusedStatus } from './status.ts';
import { callsHeader } from './streamed_calls.ts';
import type { TransportCredentials } from './tls.ts';

export interface ServerOptions {
  readonly identity: ClusterIdentity;
  /** The address at which peers call the given port; empty while it is unknown. By default, the one that is bound. */
  readonly advertised?: ((port: number) => string) | undefined;
  readonly olderMembers?: OlderMembers | undefined;
  /** Released when the server stops. */
  readonly credentials: TransportCredentials;
  readonly channel: NodeHandlers['channel'];
  /** Takes the streams that carry unary calls. */
  readonly calls?: (pipe: Pipe, caller: CallContext) => void;
  readonly grpcOptions?: GrpcOptions;
}

const strangerText = 'refused a call from a node that does not belong to this cluster';

/** What the library gives every handler. */
interface AnyCall {
  readonly metadata: Metadata;
  getPeer(): string;
  on(event: 'cancelled', listener: () => void): unknown;
}

const headerOf = ({ metadata }: AnyCall, name: string): string => String(metadata.get(name)[0] ?? '');

export class RpcServer {
  readonly #options: ServerOptions;
  readonly #log: Logger;
  readonly #challenges: Challenges;
  readonly #throttle: LogThrottle;
  readonly #server: Server;
  #bound = { host: '', port: 0 };

  constructor(options: ServerOptions, deps: { clock: Clock; log: Logger }) {
    this.#options = options;
    this.#log = deps.log;
    this.#challenges = new Challenges(options.identity, deps.clock);
    this.#throttle = new LogThrottle(deps.clock);
    this.#server = new Server({
      'grpc.max_receive_message_length': messageBytesMax,
      'grpc.max_send_message_length': messageBytesMax,
      'grpc.enable_channelz': 0,
      ...options.grpcOptions,
    });
    this.#server.addService(
      { ...grpcServiceDefinition(ChannelService), open: channelMethod },
      { open: this.streaming((stream, caller) => this.#open(stream, caller)), challenge: this.#challenge },
    );
  }

  /** Binds and serves; returns the port. Rejects when the address can't be bound. */
  start(listenAddress: string): Promise<number> {
    // The library needs a host.
    const target = listenAddress.startsWith(':') ? `${wildcardHost()}${listenAddress}` : listenAddress;
    // The library writes to stderr on its own; what matters comes back as an error and is logged once.
    setLogVerbosity(logVerbosity.NONE);
    return new Promise((resolve, reject) => {
      this.#server.bindAsync(target, this.#options.credentials.server, (error, port) => {
        if (error)
          reject(
            new TransportError(
              transportErrorCodes.listen,
              `cannot listen on ${listenAddress} (--cluster.listen-address): ${error.message}`,
              { cause: error },
            ),
          );
        else {
          this.#bound = { ...parseHostPort(target, 'listen address'), port };
          for (const server of this.#http2Servers) {
            widenWindows(server);
            this.#logTlsFailures(server);
          }
          resolve(port);
        }
      });
    });
  }

  /** The library does not expose them. */
  get #http2Servers(): Iterable<Http2Server> {
    const { http2Servers } = this.#server as unknown as { http2Servers?: ReadonlyMap<Http2Server, unknown> };
    return http2Servers?.keys() ?? [];
  }

  /** A peer that fails the TLS handshake never makes a call, and the library does not report it. */
  #logTlsFailures(server: Http2Server): void {
    // Node forgets the remote address of a closed connection.
    const peers = new WeakMap<Socket, string>();
    server.prependListener('connection', (socket: Socket) => peers.set(socket, socket.remoteAddress ?? ''));
    server.on('tlsClientError', (error: Error & { reason?: string }, { _parent }: { _parent?: Socket }) => {
      // A TCP health check sends nothing, and a listener that stops ends its handshakes.
      if (_parent?.bytesRead === 0 || !server.listening) return;
      const peer = (_parent && peers.get(_parent)) ?? '';
      if (!this.#throttle.allows(`tls ${peer}`)) return;
      // Prefer OpenSSL's reason: the message includes its source location.
      this.#log.warn({ peer, reason: `TLS: ${error.reason ?? error.message}` }, strangerText);
    });
  }

  /** Accepts no more calls. Open streams last until their pipes are closed. */
  stop(): void {
    this.#server.forceShutdown();
    this.#options.credentials.release();
  }

  protected addService(service: DescService, implementation: UntypedServiceImplementation): void {
    this.#server.addService(grpcServiceDefinition(service), implementation);
  }

  readonly #challenge: handleUnaryCall<ChallengeRequest, ChallengeResponse> = (call, respond) => {
    const { advertised, olderMembers } = this.#options;
    const response = this.#challenges.issue(call.request, {
      address: advertised?.(this.#bound.port) ?? formatHostPort(this.#bound),
      hasOlderMembers: olderMembers?.areExpected() === true,
      isUpgradeFinal: olderMembers?.areRuledOut() === true,
    });
    if (this.#passes(call, () => (response === undefined ? secretDiffers : undefined), respond))
      respond(null, create(ChallengeResponseSchema, response));
  };

  /** The call's context, or undefined when it was refused with the given status. */
  protected admit(call: AnyCall, refuse: (error: Partial<ServiceError>) => void): CallContext | undefined {
    const proof = headerOf(call, proofHeader);
    const proofRefusal = () =>
      proof === '' ? this.#fixedProofRefusal(call) : this.#challenges.redeem(proof);
    if (!this.#passes(call, proofRefusal, refuse)) return undefined;
    const abort = new AbortController();
    call.on('cancelled', () => abort.abort(new Error('the caller cancelled')));
    return {
      from: headerOf(call, fromHeader),
      clusterId: headerOf(call, clusterIdHeader),
      signal: abort.signal,
    };
  }

  #fixedProofRefusal(call: AnyCall): string | undefined {
    return fixedProofRefusal(
      this.#options.identity,
      this.#options.olderMembers,
      headerOf(call, fixedProofHeader),
    );
  }

  #passes(
    call: AnyCall,
    proofRefusal: () => string | undefined,
    refuse: (error: Partial<ServiceError>) => void,
  ): boolean {
    const reason = refusalOf(this.#options.identity, (name) => headerOf(call, name), proofRefusal);
    if (reason === undefined) return true;
    const peer = call.getPeer();
    if (this.#throttle.allows(`${peer.replace(/:\d+$/, '')} ${reason}`))
      this.#log.warn({ peer, from: headerOf(call, fromHeader), reason }, strangerText);
    refuse(refusedStatus(reason));
    return false;
  }

  /** A stream that was admitted by the proof of release 0.10.0 ends when the upgrade is final. */
  #pipeOf(stream: ServerStream): Pipe {
    const pipe = serverPipe(stream);
    const { identity, olderMembers } = this.#options;
    if (headerOf(stream, proofHeader) !== '' || identity.secret === '') return pipe;
    return checkedPipe(pipe, () => {
      const reason = olderMembers?.arePossible() ? undefined : this.#fixedProofRefusal(stream);
      if (reason !== undefined) throw new TransportError(transportErrorCodes.refused, reason);
    });
  }

  /** The handler of a bidirectional method. */
  protected streaming(
    serve: (stream: ServerStream, caller: CallContext) => void,
  ): (stream: ServerStream) => void {
    return (stream) => {
      // The library ends the stream with the error as its status.
      stream.on('error', () => undefined);
      const caller = this.admit(stream, (error) => stream.emit('error', error));
      if (caller !== undefined) serve(stream, caller);
    };
  }

  #open(stream: ServerStream, caller: CallContext): void {
    const pipe = this.#pipeOf(stream);
    const [shard] = stream.metadata.get(shardHeader);
    try {
      const { calls, channel } = this.#options;
      if (calls !== undefined && stream.metadata.get(callsHeader).length > 0) calls(pipe, caller);
      else channel(pipe, { ...caller, shard: shard === undefined ? undefined : Number(shard) });
      stream.sendMetadata(new Metadata());
    } catch (error) {
      pipe.close(codedError(error));
    }
  }
}

/** The library has this option for clients only. */
function widenWindows(server: Http2Server): void {
  server.updateSettings({ initialWindowSize: flowWindowBytes });
  server.on('session', (session) => session.destroyed || session.setLocalWindowSize(flowWindowBytes));
}
