/**
 * Calls between the control threads of nodes, in place of gRPC. The machine of a process that has ended refuses them and breaks those
 * under way; one without power says nothing.
 */

import { create } from '@bufbuild/protobuf';
import type { ExecuteChunk } from '../../../proto/gen/torchring/v1/node_pb.ts';
import {
  type ExecuteRequest,
  type StoreAnswer,
  type StoreRequest,
  StoreRequestSchema,
} from '../../../proto/gen/torchring/v1/node_pb.ts';
import { CodedError, errorText } from '../../../src/base/index.ts';
import type { Transport } from '../../../src/cluster/wire/transport.ts';
import type { Calls } from '../../../src/rpc/grpc/client.ts';
import type {
  NodeHandlers,
  UnaryCalls,
  UnaryHandlers,
  UnaryName,
} from '../../../src/rpc/grpc/grpc_service.ts';
import type { StoreParts } from '../../../src/rpc/grpc/store_calls.ts';
import {
  type CallContext,
  type CallOptions,
  TransportError,
  transportErrorCodes,
} from '../../../src/rpc/index.ts';
import type { Host, VirtualNetwork } from './network.ts';

interface Listener extends Host {
  readonly handlers: NodeHandlers;
  isOpen: boolean;
  /** Breaks each call that is being served. */
  readonly serving: Set<() => void>;
  /** Tells each caller that its connection is closed. */
  readonly connections: Map<Host, () => void>;
}

/** `back` runs something at the caller, in the order in which it is called, and before the answer. */
type Serve<T> = (handlers: NodeHandlers, context: CallContext, back: (run: () => void) => void) => Promise<T>;

const { cancelled, deadline, failed, unavailable } = transportErrorCodes;
const neverAborted = new AbortController().signal;

export class VirtualTransports {
  readonly #network: VirtualNetwork;
  /** By address, the last that was there. */
  readonly #listeners = new Map<string, Listener>();

  constructor(network: VirtualNetwork) {
    this.#network = network;
  }

  open(host: Host, address: string, handlers: NodeHandlers): Transport {
    const listener: Listener = {
      ...host,
      handlers,
      isOpen: true,
      serving: new Set(),
      connections: new Map(),
    };
    const stop = (): void => {
      listener.isOpen = false;
      for (const end of listener.serving) end();
      listener.serving.clear();
      for (const close of listener.connections.values()) close();
      listener.connections.clear();
    };
    host.process.onEnd(stop);
    const start = async (): Promise<number> => {
      this.#listeners.set(address, listener);
      return Number(address.split(':')[1]);
    };
    return { pool: new VirtualCalls(host, this.#network, this.#listeners), server: { start, stop } };
  }
}

class VirtualCalls implements Calls {
  readonly #host: Host;
  readonly #network: VirtualNetwork;
  readonly #listeners: ReadonlyMap<string, Listener>;
  /** What cancels each call that waits, with its address. */
  readonly #underWay = new Map<() => void, string>();
  #onDisconnect: (address: string) => void = () => undefined;

  constructor(host: Host, network: VirtualNetwork, listeners: ReadonlyMap<string, Listener>) {
    this.#host = host;
    this.#network = network;
    this.#listeners = listeners;
  }

  call<N extends UnaryName>(
    address: string,
    name: N,
    request: UnaryCalls[N][0],
    options: CallOptions,
  ): Promise<UnaryCalls[N][1]> {
    return this.#call(address, options, (handlers: UnaryHandlers, context) =>
      handlers[name](request, context),
    );
  }

  store(address: string, parts: StoreParts, options: CallOptions): Promise<StoreAnswer> {
    const request = structuredClone(create(StoreRequestSchema, parts as StoreRequest));
    return this.#call(address, options, (handlers, context) => handlers.store(request, context));
  }

  execute(
    address: string,
    request: ExecuteRequest,
    take: (chunk: ExecuteChunk) => void,
    options: CallOptions,
  ): Promise<void> {
    return this.#call(address, options, async (handlers, { from }, back) => {
      const { signal } = new AbortController();
      for await (const chunk of handlers.execute(request, { from, signal })) back(() => take(chunk));
    });
  }

  abandon(address: string): void {
    for (const [cancel, to] of this.#underWay) if (to === address) cancel();
  }

  onDisconnect(listener: (address: string) => void): void {
    this.#onDisconnect = listener;
  }

  resetBackoff(): void {
    // Every virtual call connects at once.
  }

  close(): void {
    for (const cancel of this.#underWay.keys()) cancel();
  }

  /** What was given up is served all the same. */
  #call<T>(address: string, { deadlineMs, signal }: CallOptions, serve: Serve<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const host = this.#host;
    if (host.process.hasEnded) return promise;
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', cancel);
      this.#underWay.delete(cancel);
    };
    const fail = (code: string, text = code): void => {
      end();
      reject(new TransportError(code, `call to ${address}: ${text}`));
    };
    const cancel = (): void => fail(cancelled);
    const peer = this.#listeners.get(address);
    const timer = host.process.after(peer ? deadlineMs : 1, () => fail(peer ? deadline : unavailable));
    signal?.addEventListener('abort', cancel);
    this.#underWay.set(cancel, address);
    if (peer === undefined) return promise;
    const way = this.#network.inOrder(peer, host);
    const back = (run: () => void): void => {
      if (!peer.process.hasLostPower) way(() => this.#underWay.has(cancel) && run());
    };
    const refuse = (): void => back(() => fail(unavailable));
    const response = async (): Promise<void> => {
      try {
        const value = await serve(peer.handlers, { from: host.id, signal: neverAborted }, back);
        back(() => {
          end();
          resolve(value);
        });
      } catch (error) {
        back(() => fail(error instanceof CodedError ? error.code : failed, errorText(error)));
      }
      peer.serving.delete(refuse);
    };
    this.#network.send(host, peer, () => {
      if (!peer.isOpen && peer.process.hasLostAddress) return;
      if (!peer.isOpen) return back(() => fail(unavailable, 'connect ECONNREFUSED'));
      peer.serving.add(refuse);
      peer.connections.set(host, () => peer.process.hasLostPower || way(() => this.#onDisconnect(address)));
      peer.process.enter(() => void response());
    });
    return promise;
  }
}
