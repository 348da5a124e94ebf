/**
 * Calls to other nodes: one channel per address, every call with a deadline, the cluster's name and the
 * proof of its secret. A refusal is logged here too, so that the operator finds it on both sides.
 */
import type { Message } from '@bufbuild/protobuf';
import { type ChannelCredentials, Client, connectivityState, Metadata } from '@grpc/grpc-js';
import type { ExecuteRequest, StoreAnswer } from '../../../proto/gen/torchring/v1/node_pb.ts';
import { type Clock, type Logger, serverNameOf, systemClock } from '../../base/index.ts';
import { TransportError, transportErrorCodes } from '../errors.ts';
import { type ClusterIdentity, identityHeaders } from '../identity.ts';
import {
  channelsMax,
  connectMsMin,
  deadlineMsMax,
  flowWindowBytes,
  keepaliveTimeMs,
  keepaliveTimeoutMs,
  messageBytesMax,
  reconnectBackoffMaxMs,
  reconnectBackoffMinMs,
} from '../limits.ts';
import { LogThrottle } from '../throttled_log.ts';
import { ExecuteCalls, type TakeChunk } from './execute_calls.ts';
import {
  type GrpcMethod,
  grpcMethod,
  type StreamingName,
  type UnaryCalls,
  type UnaryName,
} from './grpc_service.ts';
import { fromServiceError } from './status.ts';
import { StoreCalls, type StoreCallsDeps, type StoreParts } from './store_calls.ts';

export interface ClientPoolOptions {
  readonly identity: ClusterIdentity;
  /** Empty, or absent, while the node belongs to no cluster. */
  readonly clusterId?: () => string;
  readonly credentials: ChannelCredentials;
  readonly serverName: string | undefined;
}

interface Cancellable {
  cancel(): void;
}

export interface CallOptions {
  readonly deadlineMs: number;
  readonly signal?: AbortSignal;
}

const methods: ReadonlyMap<UnaryName | StreamingName, GrpcMethod> = new Map(
  (['gossip', 'raft', 'birth', 'propose', 'deliver', 'store', 'execute'] as const).map((name) => [
    name,
    grpcMethod(name),
  ]),
);

function methodNamed(name: UnaryName | StreamingName): GrpcMethod {
  const method = methods.get(name);
  if (method === undefined) throw new TransportError(transportErrorCodes.notServed, `no such call: ${name}`);
  return method;
}

export class ClientPool {
  readonly #options: ClientPoolOptions;
  readonly #clock: Clock;
  readonly #log: Logger;
  #clusterId = '';
  #metadata: Metadata;
  readonly #throttle: LogThrottle;
  /** By address, least recently used first. */
  readonly #channels = new Map<string, Client>();
  /** When each was made. */
  readonly #openedMs = new Map<string, number>();
  /** Calls that wait for an answer, by address. */
  readonly #underWay = new Map<string, Set<Cancellable>>();
  /** By address, as the channels. */
  readonly #stores = new Map<string, StoreCalls>();
  readonly #executions = new Map<string, ExecuteCalls>();
  #onDisconnect: (address: string) => void = () => undefined;
  #closed = false;

  constructor(options: ClientPoolOptions, deps: { clock: Clock; log: Logger }) {
    this.#options = options;
    this.#clock = deps.clock;
    this.#log = deps.log;
    this.#metadata = Metadata.fromHttp2Headers(identityHeaders(options.identity, ''));
    this.#throttle = new LogThrottle(deps.clock);
  }

  /** One unary call. Rejects with TransportError. */
  call<N extends UnaryName>(
    address: string,
    name: N,
    request: UnaryCalls[N][0],
    options: CallOptions,
  ): Promise<UnaryCalls[N][1]> {
    const method = methodNamed(name);
    this.#followClusterId();
    return new Promise((resolve, reject) => {
      if (options.signal?.aborted) {
        reject(new TransportError(transportErrorCodes.cancelled, `call to ${address}: cancelled`));
        return;
      }
      const onAbort = (): void => call.cancel();
      const call = this.#channel(address).makeUnaryRequest(
        method.path,
        method.serializeRequest,
        method.deserializeResponse,
        request as Message,
        this.#metadata,
        { deadline: this.#deadline(options.deadlineMs) },
        (error, response) => {
          options.signal?.removeEventListener('abort', onAbort);
          this.#ended(address, call);
          // The method's own codec made the response.
          if (error === null && response !== undefined) resolve(response as unknown as UnaryCalls[N][1]);
          else reject(this.#failure(error, address));
        },
      );
      options.signal?.addEventListener('abort', onAbort, { once: true });
      this.#begun(address, call);
    });
  }

  /** Gives `take` each chunk of the answers when it comes. Rejects with TransportError, or what `take` throws. */
  execute(
    address: string,
    request: ExecuteRequest,
    take: TakeChunk,
    { deadlineMs, signal }: CallOptions,
  ): Promise<void> {
    this.#followClusterId();
    let calls = this.#executions.get(address);
    if (calls === undefined) {
      calls = new ExecuteCalls({
        ...this.#lasting(address, 'execute'),
        late: () => this.#giveUpConnecting(address),
      });
      this.#executions.set(address, calls);
    }
    return calls.run(request, take, Math.min(Math.max(1, deadlineMs), deadlineMsMax), signal);
  }

  /** Rejects with TransportError. */
  store(address: string, parts: StoreParts, { deadlineMs }: CallOptions): Promise<StoreAnswer> {
    this.#followClusterId();
    let calls = this.#stores.get(address);
    if (calls === undefined) {
      calls = new StoreCalls(this.#lasting(address, 'store'));
      this.#stores.set(address, calls);
    }
    return calls.send(parts, Math.min(deadlineMs, deadlineMsMax));
  }

  /** What calls need that last as long as both nodes are there. */
  #lasting(address: string, name: StreamingName): StoreCallsDeps {
    const method = methodNamed(name);
    return {
      clock: this.#clock,
      address,
      begin: () => {
        const call = this.#channel(address).makeBidiStreamRequest(
          method.path,
          method.serializeRequest,
          method.deserializeResponse,
          this.#metadata,
        );
        this.#begun(address, call);
        return call;
      },
      ended: (call) => this.#ended(address, call),
      failureOf: (error) => this.#failure(error, address),
    };
  }

  /** Drops the channel to an address that is not used any more. */
  forget(address: string): void {
    for (const calls of [this.#stores, this.#executions]) {
      calls.get(address)?.end();
      calls.delete(address);
    }
    this.#channels.get(address)?.close();
    this.#channels.delete(address);
    this.#openedMs.delete(address);
  }

  /**
   * Ends the calls to an address whose node was found dead. A machine that loses its power refuses nothing: without
   * this its callers would wait until their deadlines.
   */
  abandon(address: string): void {
    for (const call of [...(this.#underWay.get(address) ?? [])]) call.cancel();
    this.forget(address);
  }

  /** Calls `listener` whenever an established connection ends, unless this pool closed it. */
  onDisconnect(listener: (address: string) => void): void {
    this.#onDisconnect = listener;
  }

  /** The peer is known to be up. Until its next attempt, a channel would fail every call with its last error. */
  resetBackoff(address: string): void {
    const state = this.#channels.get(address)?.getChannel().getConnectivityState(false);
    if (state === connectivityState.TRANSIENT_FAILURE) this.forget(address);
  }

  #watchConnection(address: string, client: Client): void {
    const channel = client.getChannel();
    const before = channel.getConnectivityState(false);
    channel.watchConnectivityState(before, Number.POSITIVE_INFINITY, () => {
      if (channel.getConnectivityState(false) === connectivityState.SHUTDOWN) return;
      this.#watchConnection(address, client);
      // The listener makes calls, and the library is in the middle of a state change.
      if (before === connectivityState.READY) queueMicrotask(() => this.#onDisconnect(address));
    });
  }

  /**
   * After packet loss, a pending connection retries with growing pauses and recovers late, so the next call opens a
   * new one.
   */
  #giveUpConnecting(address: string): void {
    const state = this.#channels.get(address)?.getChannel().getConnectivityState(false);
    if (state === undefined || state === connectivityState.READY) return;
    // A busy node also needs time to accept a connection.
    if (this.#clock.monotonicMs() - (this.#openedMs.get(address) ?? 0) >= connectMsMin) this.forget(address);
  }

  #begun(address: string, call: Cancellable): void {
    const calls = this.#underWay.get(address) ?? new Set();
    this.#underWay.set(address, calls.add(call));
  }

  #ended(address: string, call: Cancellable): void {
    const calls = this.#underWay.get(address);
    if (calls?.delete(call) === true && calls.size === 0) this.#underWay.delete(address);
  }

  close(): void {
    this.#closed = true;
    this.#endStreams();
    for (const channel of this.#channels.values()) channel.close();
    this.#channels.clear();
  }

  #endStreams(): void {
    for (const calls of [this.#stores, this.#executions]) {
      for (const one of calls.values()) one.end();
      calls.clear();
    }
  }

  /** The ID changes once, when the node joins. Streams send their headers only when they open, so they start over. */
  #followClusterId(): void {
    const clusterId = this.#options.clusterId?.() ?? '';
    if (clusterId === this.#clusterId) return;
    this.#clusterId = clusterId;
    this.#metadata = Metadata.fromHttp2Headers(identityHeaders(this.#options.identity, clusterId));
    this.#endStreams();
  }

  #deadline(deadlineMs: number): number {
    // gRPC compares it with the system clock, whichever clock the node works by.
    return systemClock.nowMs() + Math.min(Math.max(1, deadlineMs), deadlineMsMax);
  }

  #failure(error: unknown, address: string): TransportError {
    const failure = fromServiceError(error, address);
    if (failure.code === transportErrorCodes.deadline) this.#giveUpConnecting(address);
    if (failure.code === transportErrorCodes.refused && this.#throttle.allows(address)) {
      this.#log.warn({ peer: address, reason: failure.message }, 'a peer refused this node');
    }
    return failure;
  }

  #channel(address: string): Client {
    if (this.#closed) throw new TransportError(transportErrorCodes.cancelled, 'the transport is closed');
    const known = this.#channels.get(address);
    if (known !== undefined) {
      this.#channels.delete(address);
      this.#channels.set(address, known);
      return known;
    }
    const oldest = this.#channels.keys().next();
    if (this.#channels.size >= channelsMax && !oldest.done) this.forget(oldest.value);
    const channel = new Client(address, this.#options.credentials, {
      'grpc.max_receive_message_length': messageBytesMax,
      'grpc.max_send_message_length': messageBytesMax,
      'grpc.keepalive_time_ms': keepaliveTimeMs,
      'grpc.keepalive_timeout_ms': keepaliveTimeoutMs,
      'grpc-node.flow_control_window': flowWindowBytes,
      'grpc.initial_reconnect_backoff_ms': reconnectBackoffMinMs,
      'grpc.max_reconnect_backoff_ms': reconnectBackoffMaxMs,
      // Proxy variables are meant for outgoing HTTP requests, not for traffic within the cluster.
      'grpc.enable_http_proxy': 0,
      'grpc.service_config_disable_resolution': 1,
      // Channels must not share connections across pools: each node of a test process stands alone.
      'grpc.use_local_subchannel_pool': 1,
      'grpc.ssl_target_name_override': serverNameOf(this.#options.serverName ?? hostOf(address)),
    });
    this.#channels.set(address, channel);
    this.#openedMs.set(address, this.#clock.monotonicMs());
    this.#watchConnection(address, channel);
    return channel;
  }
}

const hostOf = (address: string): string => address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');

/** Calls to other nodes, by their addresses. */
export type Calls = Pick<
  ClientPool,
  'call' | 'store' | 'execute' | 'abandon' | 'onDisconnect' | 'resetBackoff' | 'close'
>;
