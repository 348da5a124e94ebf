/**
 * Calls to other nodes: one channel per address, every call with a deadline, the cluster's name and the
 * proof of its secret. A refusal is logged here too, so that the operator finds it on both sides.
 */

import type { Message } from '@bufbuild/protobuf';
import { type ChannelCredentials, type Client, connectivityState, Metadata } from '@grpc/grpc-js';
import { NodeService } from '../../../../proto/gen/torchring/v1/node_pb.ts';
import { type Clock, errorText, type Logger, systemClock } from '../../base/index.ts';
import { type ChannelClient, ChannelClients } from '../channel/client.ts';
import { closedError, type Pipe } from '../channel/pipe.ts';
import type { OlderMembers } from '../compat/fixed_proof.ts';
import { codedError, TransportError, transportErrorCodes } from '../errors.ts';
import { type ClusterIdentity, identityHeaders } from '../identity.ts';
import { channelsMax, connectMsMin, deadlineMsMax, keepaliveOptions } from '../limits.ts';
import { LogThrottle } from '../throttled_log.ts';
import { CallProof } from './call_proof.ts';
import { type ClientStream, clientPipe, openStream, shardHeader } from './channel_pipes.ts';
import { grpcMethod, type UnaryCalls, type UnaryName } from './grpc_service.ts';
import { newClient } from './new_client.ts';
import { fromServiceError } from './status.ts';
import { CallStream, callsHeader } from './streamed_calls.ts';

export interface ClientPoolOptions {
  readonly identity: ClusterIdentity;
  /** Empty, or absent, while the node belongs to no cluster. */
  readonly clusterId?: () => string;
  readonly olderMembers?: OlderMembers | undefined;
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

/** The node that responded advertises another address. */
class OtherAddressError extends TransportError {
  readonly advertised: string;

  constructor({ code, message }: TransportError, advertised: string) {
    super(code, message);
    this.advertised = advertised;
  }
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
  /** Calls that wait for a response, and open streams, by address. */
  readonly #underWay = new Map<string, Set<Cancellable>>();
  readonly #streams = new Set<Cancellable>();
  readonly #controlChannels: ChannelClients;
  readonly #callStreams = new Map<string, CallStream>();
  /** The addresses whose last call carried the proof of release 0.10.0. */
  readonly #older = new Set<string>();
  #onDisconnect: (address: string) => void = () => undefined;
  #closed = false;

  constructor(options: ClientPoolOptions, deps: { clock: Clock; log: Logger }) {
    this.#options = options;
    this.#clock = deps.clock;
    this.#log = deps.log;
    this.#metadata = Metadata.fromHttp2Headers(identityHeaders(options.identity, ''));
    this.#throttle = new LogThrottle(deps.clock);
    this.#controlChannels = new ChannelClients(deps.clock);
  }

  /** One unary call, over a stream if one is open. Rejects with TransportError. */
  async call<N extends UnaryName>(
    address: string,
    name: N,
    request: UnaryCalls[N][0],
    options: CallOptions,
  ): Promise<UnaryCalls[N][1]> {
    try {
      return await this.#call(address, name, request, options);
    } catch (error) {
      // A seed may be any address of its node. All other calls are meant for the member that advertises theirs.
      if (name !== 'gossip' || !(error instanceof OtherAddressError)) throw error;
      return this.#call(error.advertised, name, request, options);
    }
  }

  async #call<N extends UnaryName>(
    address: string,
    name: N,
    request: UnaryCalls[N][0],
    options: CallOptions,
  ): Promise<UnaryCalls[N][1]> {
    this.#followClusterId();
    this.#dropOlder();
    const deadlineMs = Math.min(options.deadlineMs, deadlineMsMax);
    const streamed = this.#callStreams
      .get(address)
      ?.call(name, request, Math.max(1, deadlineMs), options.signal);
    if (streamed === undefined) {
      const response = await this.#plainCall(address, name, request, options);
      this.#openCallStream(address);
      return response;
    }
    try {
      // The method's own codec made the response.
      return (await streamed) as UnaryCalls[N][1];
    } catch (error) {
      const code = options.signal?.aborted ? transportErrorCodes.cancelled : codedError(error).code;
      const prefix = `call to ${address}: `;
      throw this.#noted(
        new TransportError(code, prefix + errorText(error).replace(prefix, ''), { cause: error }),
        address,
      );
    }
  }

  /** Not before the node has joined, because all streams start over then. */
  #openCallStream(address: string): void {
    if (this.#clusterId === '' || this.#closed || !this.#channels.has(address)) return;
    const calls = this.#callStreams.get(address) ?? new CallStream(address, this.#clock);
    this.#callStreams.set(address, calls);
    calls.open((onAccepted) => {
      const stream = this.#openStream(address, { [callsHeader]: '1' });
      stream.once('metadata', onAccepted);
      return clientPipe(
        stream,
        (error) => fromServiceError(error, address),
        () => this.#ended(address, stream),
      );
    });
  }

  #plainCall<N extends UnaryName>(
    address: string,
    name: N,
    request: UnaryCalls[N][0],
    options: CallOptions,
  ): Promise<UnaryCalls[N][1]> {
    const method = grpcMethod(NodeService.method[name]);
    return new Promise((resolve, reject) => {
      if (options.signal?.aborted) {
        reject(new TransportError(transportErrorCodes.cancelled, `call to ${address}: cancelled`));
        return;
      }
      const onAbort = (): void => call.cancel();
      const client = this.#channel(address);
      const proof = this.#proof(client, address);
      const call = client.makeUnaryRequest(
        method.path,
        method.serializeRequest,
        method.deserializeResponse,
        request as Message,
        this.#metadata,
        { deadline: this.#deadline(options.deadlineMs), credentials: proof.credentials },
        (error, response) => {
          options.signal?.removeEventListener('abort', onAbort);
          this.#ended(address, call);
          proof.cancel();
          // The method's own codec made the response.
          if (error === null && response !== undefined) resolve(response as unknown as UnaryCalls[N][1]);
          else if (proof.advertised === undefined) reject(this.#failure(error, address));
          else reject(new OtherAddressError(this.#failure(error, address), proof.advertised));
        },
      );
      options.signal?.addEventListener('abort', onAbort, { once: true });
      this.#begun(address, call);
    });
  }

  /** The channel to the node's control thread. */
  controlChannel(address: string): ChannelClient {
    this.#followClusterId();
    return this.#controlChannels.get(address, () => this.openPipe(address));
  }

  /** A pipe to the node's control thread, which relays it to the worker with `shard` if that is given. */
  openPipe(address: string, shard?: number): Pipe {
    const failureOf = (error: unknown): TransportError => this.#failure(error, address);
    const stream = this.#openStream(address, shard === undefined ? {} : { [shardHeader]: String(shard) });
    return clientPipe(stream, failureOf, () => this.#ended(address, stream));
  }

  #openStream(address: string, headers: Record<string, string>): ClientStream {
    this.#followClusterId();
    const metadata = this.#metadata.clone();
    for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
    const client = this.#channel(address);
    const stream = openStream(client, metadata, this.#proof(client, address));
    this.#begun(address, stream);
    this.#streams.add(stream);
    return stream;
  }

  #proof(client: Client, address: string): CallProof {
    const { identity, olderMembers } = this.#options;
    const onProof = (isFixed: boolean): void =>
      void (isFixed ? this.#older.add(address) : this.#older.delete(address));
    return new CallProof({ client, address, metadata: this.#metadata, identity, olderMembers, onProof });
  }

  /** Such a callee has proved nothing, so its streams end when the upgrade is final. */
  #dropOlder(): void {
    const { identity, olderMembers } = this.#options;
    if (this.#older.size === 0 || olderMembers?.arePossible() !== false || identity.secret === '') return;
    for (const address of this.#older) this.forget(address);
  }

  /** Drops the channel to an address that is not used any more. */
  forget(address: string): void {
    for (const call of this.#underWay.get(address) ?? []) if (this.#streams.has(call)) call.cancel();
    this.#channels.get(address)?.close();
    this.#channels.delete(address);
    this.#openedMs.delete(address);
    this.#callStreams.delete(address);
    this.#older.delete(address);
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
    this.#streams.delete(call);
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
    this.#controlChannels.close(closedError('this node has closed the stream'));
    this.#callStreams.clear();
    for (const stream of this.#streams) stream.cancel();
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
    return this.#noted(fromServiceError(error, address), address);
  }

  #noted(failure: TransportError, address: string): TransportError {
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
    const channel = newClient(address, this.#options.credentials, this.#options.serverName, keepaliveOptions);
    this.#channels.set(address, channel);
    this.#openedMs.set(address, this.#clock.monotonicMs());
    this.#watchConnection(address, channel);
    return channel;
  }
}

/** Calls to other nodes, by their addresses. */
export type Calls = Pick<
  ClientPool,
  'call' | 'controlChannel' | 'openPipe' | 'abandon' | 'onDisconnect' | 'resetBackoff' | 'close'
>;
