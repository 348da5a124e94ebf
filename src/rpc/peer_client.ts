/** Calls to one other node by its id; where it lives is looked up at every call. */
import type { Envelope, ExecuteRequest, StoreAnswer } from '../../proto/gen/torchring/v1/node_pb.ts';
import { TransportError, transportErrorCodes } from './errors.ts';
import type { CallOptions, Calls } from './grpc/client.ts';
import type { TakeChunk } from './grpc/execute_calls.ts';
import type { StoreParts } from './grpc/store_calls.ts';

export class PeerClient {
  readonly nodeId: string;
  readonly #pool: Calls;
  readonly #addressOf: (id: string) => string | undefined;

  constructor(nodeId: string, pool: Calls, addressOf: (id: string) => string | undefined) {
    this.nodeId = nodeId;
    this.#pool = pool;
    this.#addressOf = addressOf;
  }

  /** An actor message; the answer's `error` says when the actor failed. Rejects with TransportError. */
  async deliver(envelope: Envelope, options: CallOptions): Promise<Envelope> {
    return this.#pool.call(this.#address(), 'deliver', envelope, options);
  }

  /** Rejects with TransportError. */
  async store(parts: StoreParts, options: CallOptions): Promise<StoreAnswer> {
    return this.#pool.store(this.#address(), parts, options);
  }

  /** Gives `take` each chunk of the answers when it comes. Rejects with TransportError, or what `take` throws. */
  async execute(request: ExecuteRequest, take: TakeChunk, options: CallOptions): Promise<void> {
    await this.#pool.execute(this.#address(), request, take, options);
  }

  #address(): string {
    const address = this.#addressOf(this.nodeId);
    if (address !== undefined) return address;
    throw new TransportError(transportErrorCodes.unknownNode, `no member ${this.nodeId} is known`);
  }
}
