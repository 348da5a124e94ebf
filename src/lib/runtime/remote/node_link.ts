/**
 * Actors of different nodes talking through a transport. Payloads are made and read by codecs that
 * are registered per actor kind. Delivery is at most once. `tell` answers `queued` when the envelope was given to the
 * transport; a mailbox that is full or gone over there makes it a dead letter there. `tellWhenRoom` waits for the other
 * node's word that the message is in the mailbox. Each message is one request of the transport, which enforces its deadline.
 */
import type { Transferable } from 'node:worker_threads';
import { CodedError, errorText } from '../../base/index.ts';
import type { ActorRef, MakeAsk, ReplyTo, TellOutcome } from '../actor_ref.ts';
import type { OnFail, OnOk } from '../ask.ts';
import type { Cell } from '../cell.ts';
import { fullError, notFoundError, notSentError, remoteError, runtimeErrorCodes } from '../errors.ts';
import type { KindStats } from '../metrics.ts';
import type { ActorSystem } from '../system.ts';
import type { Request, RequestType } from './envelope.ts';
import { ReplyMark } from './reply_mark.ts';

/** Rejects with CodedError. */
export type RequestHandler = (request: Request) => Promise<Uint8Array>;

/** Implemented over the channel by src/node, and in memory by testing/. */
export interface NodeTransport {
  /** In order per node, at most once. Rejects with the handler's error, `ask_deadline` or `actor_link_lost`. */
  request(nodeId: string, request: Request): Promise<Uint8Array>;
  /** Absent where the receiver of the requests calls `NodeLink.serve` itself. */
  onRequest?(handler: RequestHandler): void;
}

/** A request that awaits its response. */
export interface Received extends Request {
  readonly resolve: (response: Uint8Array) => void;
  readonly reject: (error: CodedError) => void;
}

/** How messages and replies of one actor kind become bytes. Decoders throw on bytes they don't understand. */
export interface PayloadCodec<M> {
  /** Leaves the reply handle out. */
  encode(message: M): Uint8Array;
  /** `replyTo` goes into a message that asks; undefined for one that was told. */
  decode(payload: Uint8Array, replyTo: ReplyTo<unknown> | undefined): M;
  encodeReply(reply: unknown): Uint8Array;
  decodeReply(payload: Uint8Array): unknown;
}

/** Where a message for another node goes. */
export interface Address {
  readonly nodeId: string;
  readonly kind: string;
  readonly target: string;
  readonly virtual: boolean;
  /** The version of the placement that chose the node; 0 for an actor with a path. */
  readonly version: number;
}

/** Takes requests for the virtual actors of one kind. */
export type VirtualReceiver = (request: Received) => void;

const openRequestsMax = 65_536;
const tellDeadlineMs = 5_000;
/** How long a tellWhenRoom waits for another node. */
const offerDeadlineMs = 60_000;
const outcomeCodes = { queued: 0, stopped: 1 } as const;

export class NodeLink {
  readonly selfNodeId: string;
  readonly #system: ActorSystem;
  readonly #transport: NodeTransport;
  readonly #stats: KindStats;
  readonly #codecs: Map<string, PayloadCodec<unknown>> = new Map();
  readonly #virtual: Map<string, VirtualReceiver> = new Map();
  #openRequests = 0;

  constructor(system: ActorSystem, transport: NodeTransport, selfNodeId: string) {
    this.#system = system;
    this.#transport = transport;
    this.selfNodeId = selfNodeId;
    this.#stats = system.statsOf('node_link');
    transport.onRequest?.((request) => this.serve(request));
  }

  /** Once per kind, before messages of that kind are sent or can arrive. */
  registerCodec<M>(kind: string, codec: PayloadCodec<M>): void {
    this.#codecs.set(kind, codec as unknown as PayloadCodec<unknown>);
  }

  registerVirtual(kind: string, receiver: VirtualReceiver): void {
    this.#virtual.set(kind, receiver);
  }

  /** The actor of `kind` at `path` on another node. */
  remoteRef<M>(nodeId: string, path: string, kind: string): ActorRef<M> {
    return new NodeRef<M>(this, { nodeId, kind, target: path, virtual: false, version: 0 });
  }

  // ---- outgoing

  tell(address: Address, message: unknown): TellOutcome {
    const payload = this.#encode(address, message);
    if (payload instanceof CodedError || this.#openRequests >= openRequestsMax) {
      this.#stats.deadLetter(payload instanceof CodedError ? 'not_sent' : 'full');
      return 'full';
    }
    this.#send('tell', address, tellDeadlineMs, payload).catch(() => undefined);
    return 'queued';
  }

  async offer(address: Address, message: unknown): Promise<'queued' | 'stopped'> {
    const [code] = await this.#send('offer', address, offerDeadlineMs, this.#encode(address, message));
    return code === outcomeCodes.queued ? 'queued' : 'stopped';
  }

  ask<M, R>(address: Address, make: MakeAsk<M, R>, deadlineMs: number, onOk: OnOk, onFail: OnFail): void {
    const mark = new ReplyMark() as ReplyTo<never> as ReplyTo<R>;
    this.#send('ask', address, deadlineMs, this.#encode(address, make(mark)))
      .then((reply) => this.#decodeReply(address.kind, reply))
      .then(onOk, onFail);
  }

  /** Asks a node to let go of a virtual actor; resolves when it has stopped there. */
  async release(address: Address, deadlineMs: number): Promise<void> {
    await this.#send('release', address, deadlineMs, new Uint8Array());
  }

  /** Sends a request on to the node where its target lives by a placement of `version`. */
  forward(nodeId: string, request: Received, version: number): void {
    const { type, kind, target, virtual, hops, deadlineMs, payload, resolve, reject } = request;
    const address = { nodeId, kind, target, virtual, version };
    this.#send(type, address, deadlineMs, payload, hops + 1).then(resolve, reject);
  }

  async #send(
    type: RequestType,
    { nodeId, ...address }: Address,
    deadlineMs: number,
    payload: Uint8Array | CodedError,
    hops = 0,
  ): Promise<Uint8Array> {
    if (payload instanceof CodedError) throw payload;
    if (this.#openRequests >= openRequestsMax) throw fullError(address.target);
    const request = { ...address, type, origin: this.selfNodeId, hops, deadlineMs, payload };
    this.#openRequests++;
    try {
      return await this.#transport.request(nodeId, request);
    } catch (error) {
      if (type === 'tell' || (error instanceof CodedError && error.code === runtimeErrorCodes.linkLost)) {
        this.#stats.deadLetter('not_sent');
        this.#system.log.debug(
          { node: nodeId, type, err: errorText(error) },
          'Failed to send an actor message',
        );
      }
      throw error;
    } finally {
      this.#openRequests--;
    }
  }

  #encode(address: Address, message: unknown): Uint8Array | CodedError {
    const codec = this.#codecs.get(address.kind);
    if (codec === undefined)
      return notSentError(address.target, `no codec for actors of kind ${address.kind}`);
    try {
      return codec.encode(message);
    } catch (cause) {
      return notSentError(address.target, cause);
    }
  }

  #decodeReply(kind: string, reply: Uint8Array): unknown {
    try {
      return this.#codecs.get(kind)?.decodeReply(reply);
    } catch (cause) {
      throw remoteError(runtimeErrorCodes.envelope, `reply can't be read: ${errorText(cause)}`);
    }
  }

  // ---- incoming

  /** Rejects with CodedError, but never for a tell. */
  serve(request: Request): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      if (request.type === 'tell') resolve(new Uint8Array());
      this.#route({ ...request, resolve, reject });
    });
  }

  #route(request: Received): void {
    if (request.virtual) {
      const receiver = this.#virtual.get(request.kind);
      if (receiver === undefined) this.refuse(request, notFoundError(`${request.kind}/${request.target}`));
      else receiver(request);
      return;
    }
    const cell = this.#system.find(request.target);
    // The kind names the codec, so a message for another kind of actor must not be read by it.
    if (cell === undefined || cell.kind !== request.kind) this.refuse(request, notFoundError(request.target));
    else this.deliver(request, cell);
  }

  /** Hands a request to its local actor. */
  deliver(request: Received, cell: Cell<never>): void {
    const codec = this.#codecs.get(request.kind) as PayloadCodec<never> | undefined;
    if (codec === undefined) {
      this.refuse(request, notFoundError(`codec of ${request.kind}`));
      return;
    }
    if (request.type === 'ask') {
      const make = (replyTo: ReplyTo<unknown>): never => codec.decode(request.payload, replyTo);
      cell.askInto(
        make,
        request.deadlineMs,
        (reply) => this.#reply(request, codec, reply),
        (error) => this.refuse(request, error),
      );
      return;
    }
    let message: never;
    try {
      message = codec.decode(request.payload, undefined);
    } catch (error) {
      this.refuse(request, notSentError(request.target, error));
      return;
    }
    if (request.type === 'tell') cell.tell(message);
    else {
      cell.tellWhenRoom(message).then(
        (outcome) => request.resolve(Uint8Array.of(outcomeCodes[outcome])),
        (error: Error) => this.refuse(request, error),
      );
    }
  }

  #reply(request: Received, codec: PayloadCodec<never>, reply: unknown): void {
    try {
      request.resolve(codec.encodeReply(reply));
    } catch (error) {
      this.refuse(request, notSentError('the asker', error));
    }
  }

  /** Answers a `release`. */
  released(request: Received): void {
    request.resolve(Uint8Array.of(outcomeCodes.stopped));
  }

  /** Fails a request at its origin; a tell becomes a dead letter here. */
  refuse(request: Received, error: Error | CodedError): void {
    if (request.type === 'tell') {
      this.#stats.deadLetter('not_found');
      return;
    }
    request.reject(error instanceof CodedError ? error : remoteError(undefined, error.message));
  }
}

class NodeRef<M> implements ActorRef<M> {
  readonly #link: NodeLink;
  readonly #address: Address;

  constructor(link: NodeLink, address: Address) {
    this.#link = link;
    this.#address = address;
  }

  get path(): string {
    return this.#address.target;
  }

  tell(message: M): TellOutcome {
    return this.#link.tell(this.#address, message);
  }

  tellWhenRoom(message: M): Promise<'queued' | 'stopped'> {
    return this.#link.offer(this.#address, message);
  }

  ask<R>(make: MakeAsk<M, R>, deadlineMs: number, _transfer?: readonly Transferable[]): Promise<R> {
    return new Promise<R>((resolve, reject) => {
      this.#link.ask(this.#address, make, deadlineMs, resolve as OnOk, reject);
    });
  }
}
