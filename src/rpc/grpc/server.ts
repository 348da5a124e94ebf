/**
 * The gRPC listener of a node: checks who calls before anything else, hands the call to its handler, streams
 * with back-pressure, and turns a handler's error into a status that keeps its code.
 */
import type { Http2Server } from 'node:http2';
import type { Socket } from 'node:net';
import { create, type Message } from '@bufbuild/protobuf';
import {
  type handleBidiStreamingCall,
  type handleUnaryCall,
  logVerbosity,
  type Metadata,
  Server,
  type ServiceError,
  setLogVerbosity,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import {
  type StoreAnswer,
  StoreAnswerSchema,
  type StoreRequest,
} from '../../../proto/gen/torchring/v1/node_pb.ts';
import { type Clock, CodedError, errorText, type Logger } from '../../base/index.ts';
import { wildcardHost } from '../address.ts';
import { TransportError, transportErrorCodes } from '../errors.ts';
import { type ClusterIdentity, clusterIdHeader, fromHeader, refusalOf, secretProof } from '../identity.ts';
import { keepaliveTimeMs, keepaliveTimeoutMs, messageBytesMax } from '../limits.ts';
import { LogThrottle } from '../throttled_log.ts';
import { serveExecutions } from './execute_server.ts';
import {
  type CallContext,
  grpcServiceDefinition,
  type NodeHandlers,
  type UnaryName,
} from './grpc_service.ts';
import { refusedStatus, toServiceError } from './status.ts';
import type { TransportCredentials } from './tls.ts';

export interface ServerOptions {
  readonly identity: ClusterIdentity;
  /** Released when the server stops. */
  readonly credentials: TransportCredentials;
  readonly handlers: NodeHandlers;
}

const strangerText = 'refused a call from a node that does not belong to this cluster';

/** What the library gives every handler. */
interface AnyCall {
  readonly metadata: Metadata;
  getPeer(): string;
  on(event: 'cancelled', listener: () => void): unknown;
}

const unaryNames: readonly UnaryName[] = ['gossip', 'raft', 'birth', 'propose', 'deliver'];

export class NodeServer {
  readonly #options: ServerOptions;
  readonly #log: Logger;
  readonly #proof: string;
  readonly #throttle: LogThrottle;
  readonly #server: Server;

  constructor(options: ServerOptions, deps: { clock: Clock; log: Logger }) {
    this.#options = options;
    this.#log = deps.log;
    this.#proof = secretProof(options.identity);
    this.#throttle = new LogThrottle(deps.clock);
    this.#server = new Server({
      'grpc.max_receive_message_length': messageBytesMax,
      'grpc.max_send_message_length': messageBytesMax,
      'grpc.keepalive_time_ms': keepaliveTimeMs,
      'grpc.keepalive_timeout_ms': keepaliveTimeoutMs,
    });
    this.#server.addService(grpcServiceDefinition(), this.#implementation());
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
              `cannot listen on ${listenAddress}: ${error.message}`,
              { cause: error },
            ),
          );
        else {
          this.#hearStrangers();
          resolve(port);
        }
      });
    });
  }

  /**
   * A peer that fails the TLS handshake never makes a call. The library neither reports that nor exposes its
   * listeners.
   */
  #hearStrangers(): void {
    const { http2Servers } = this.#server as unknown as { http2Servers?: ReadonlyMap<Http2Server, unknown> };
    for (const server of http2Servers?.keys() ?? []) {
      // Node forgets the remote address of a closed connection.
      const peers = new WeakMap<Socket, string>();
      server.prependListener('connection', (socket: Socket) => peers.set(socket, socket.remoteAddress ?? ''));
      server.on('tlsClientError', (error: Error & { reason?: string }, { _parent }: { _parent?: Socket }) => {
        const peer = (_parent && peers.get(_parent)) ?? '';
        if (!this.#throttle.allows(`tls ${peer}`)) return;
        // Prefer OpenSSL's reason: the message includes its source location.
        this.#log.warn({ peer, reason: `TLS: ${error.reason ?? error.message}` }, strangerText);
      });
    }
  }

  /** Ends at once, with every call that is under way. */
  stop(): void {
    this.#server.forceShutdown();
    this.#options.credentials.release();
  }

  #implementation(): UntypedServiceImplementation {
    const implementation: UntypedServiceImplementation = {
      execute: this.#executing(),
      store: this.#storing(),
    };
    for (const name of unaryNames) implementation[name] = this.#unary(name);
    return implementation;
  }

  /** The call's context, or undefined when it was refused with the given status. */
  #admit(call: AnyCall, refuse: (error: Partial<ServiceError>) => void): CallContext | undefined {
    const headerOf = (name: string): string => String(call.metadata.get(name)[0] ?? '');
    const reason = refusalOf(this.#options.identity, this.#proof, headerOf);
    if (reason !== undefined) {
      const from = headerOf(fromHeader);
      const peer = call.getPeer();
      if (this.#throttle.allows(`${peer.replace(/:\d+$/, '')} ${reason}`)) {
        this.#log.warn({ peer, from, reason }, strangerText);
      }
      refuse(refusedStatus(reason));
      return undefined;
    }
    const abort = new AbortController();
    call.on('cancelled', () => abort.abort(new Error('the caller cancelled')));
    return { from: headerOf(fromHeader), clusterId: headerOf(clusterIdHeader), signal: abort.signal };
  }

  #unary(name: UnaryName): handleUnaryCall<Message, Message> {
    // The table of paths and codecs guarantees that the request is this method's.
    const handler = this.#options.handlers[name].bind(this.#options.handlers) as unknown as (
      request: Message,
      context: CallContext,
    ) => Promise<Message>;
    return (call, callback) => {
      const context = this.#admit(call, (error) => callback(error));
      if (context === undefined) return;
      handler(call.request, context).then(
        (response) => callback(null, response),
        (error: unknown) => callback(toServiceError(error)),
      );
    };
  }

  #executing(): handleBidiStreamingCall<Message, Message> {
    return (call) => {
      // As with Store.
      call.on('error', () => {});
      const context = this.#admit(call, (error) => call.emit('error', error));
      if (context !== undefined) serveExecutions(call, context, this.#options.handlers);
    };
  }

  /** Requests are answered as they are done, whatever came before them. */
  #storing(): handleBidiStreamingCall<Message, Message> {
    return (call) => {
      const refuse = (error: Partial<ServiceError>): void => {
        call.emit('error', error);
      };
      // Who calls went away, or sends what can't be read: its next call begins anew.
      call.on('error', () => {});
      const context = this.#admit(call, refuse);
      if (context === undefined) return;
      call.on('data', async (request: Message) => {
        const result = await this.#stored(request as StoreRequest, context);
        if (!context.signal.aborted) call.write(result);
      });
      call.on('end', () => call.end());
    };
  }

  async #stored(request: StoreRequest, context: CallContext): Promise<StoreAnswer> {
    try {
      return Object.assign(await this.#options.handlers.store(request, context), { id: request.id });
    } catch (error) {
      const errorCode = error instanceof CodedError ? error.code : transportErrorCodes.failed;
      return create(StoreAnswerSchema, { id: request.id, errorCode, error: errorText(error) });
    }
  }
}
