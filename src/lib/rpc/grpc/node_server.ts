/** The listener on the cluster port: the channel, and the unary calls of gossip, Raft and actors. */
import type { Http2Server } from 'node:http2';
import type { Message } from '@bufbuild/protobuf';
import {
  type handleUnaryCall,
  logVerbosity,
  Metadata,
  Server,
  type ServiceError,
  setLogVerbosity,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { NodeService } from '../../../../proto/gen/torchring/v1/node_pb.ts';
import type { Clock, Logger } from '../../base/index.ts';
import { wildcardHost } from '../address.ts';
import { codedError, TransportError, transportErrorCodes } from '../errors.ts';
import { Gate } from '../gate.ts';
import { type ClusterIdentity, clusterIdHeader, fromHeader } from '../identity.ts';
import { flowWindowBytes, keepaliveOptions, messageBytesMax } from '../limits.ts';
import { channelMethod, type ServerStream, serverPipe, shardHeader } from './channel_pipes.ts';
import {
  type CallContext,
  grpcServiceDefinition,
  type NodeHandlers,
  type UnaryName,
  unaryNames,
} from './grpc_service.ts';
import { refusedStatus, toServiceError } from './status.ts';
import { callsHeader, serveCalls } from './streamed_calls.ts';
import type { TransportCredentials } from './tls.ts';

interface ServerOptions {
  readonly identity: ClusterIdentity;
  /** Released when the server stops. */
  readonly credentials: TransportCredentials;
  readonly handlers: NodeHandlers;
}

/** What the library gives every handler. */
interface AnyCall {
  readonly metadata: Metadata;
  getPeer(): string;
  on(event: 'cancelled', listener: () => void): unknown;
}

export class NodeServer {
  readonly #options: ServerOptions;
  readonly #clock: Clock;
  readonly #gate: Gate;
  readonly #server: Server;

  constructor(options: ServerOptions, deps: { clock: Clock; log: Logger }) {
    this.#options = options;
    this.#clock = deps.clock;
    this.#gate = new Gate(options.identity, deps);
    this.#server = new Server({
      'grpc.max_receive_message_length': messageBytesMax,
      'grpc.max_send_message_length': messageBytesMax,
      'grpc.enable_channelz': 0,
      ...keepaliveOptions,
    });
    this.#server.addService({ open: channelMethod }, { open: (stream: ServerStream) => this.#open(stream) });
    const implementation: UntypedServiceImplementation = {};
    for (const name of unaryNames) implementation[name] = this.#unary(options.handlers, name);
    this.#server.addService(grpcServiceDefinition(NodeService), implementation);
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
          for (const server of this.#http2Servers) {
            widenWindows(server);
            this.#gate.logTlsFailures(server);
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

  /** Ends at once, with every call that is under way. */
  stop(): void {
    this.#server.forceShutdown();
    this.#options.credentials.release();
  }

  /** The call's context, or undefined when it was refused with the given status. */
  protected admit(call: AnyCall, refuse: (error: Partial<ServiceError>) => void): CallContext | undefined {
    const headerOf = (name: string): string => String(call.metadata.get(name)[0] ?? '');
    const reason = this.#gate.refusalOf(call.getPeer(), headerOf);
    if (reason !== undefined) {
      refuse(refusedStatus(reason));
      return undefined;
    }
    const abort = new AbortController();
    call.on('cancelled', () => abort.abort(new Error('the caller cancelled')));
    return { from: headerOf(fromHeader), clusterId: headerOf(clusterIdHeader), signal: abort.signal };
  }

  #unary(handlers: NodeHandlers, name: UnaryName): handleUnaryCall<Message, Message> {
    // The table of paths and codecs guarantees that the request is this method's.
    const handler = handlers[name].bind(handlers) as unknown as (
      request: Message,
      context: CallContext,
    ) => Promise<Message>;
    return (call, callback) => {
      const context = this.admit(call, (error) => callback(error));
      if (context === undefined) return;
      handler(call.request, context).then(
        (response) => callback(null, response),
        (error: unknown) => callback(toServiceError(error)),
      );
    };
  }

  #open(stream: ServerStream): void {
    // The library ends the stream with the error as its status.
    stream.on('error', () => undefined);
    const caller = this.admit(stream, (error) => stream.emit('error', error));
    if (caller === undefined) return;
    const pipe = serverPipe(stream);
    const [shard] = stream.metadata.get(shardHeader);
    try {
      const { handlers } = this.#options;
      if (stream.metadata.get(callsHeader).length > 0) serveCalls(pipe, handlers, caller, this.#clock);
      else handlers.channel(pipe, { ...caller, shard: shard === undefined ? undefined : Number(shard) });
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
