/** Store requests over one long-lived stream. When it ends, the pending requests fail and the next one opens another. */
import { create, type Message, type MessageInitShape } from '@bufbuild/protobuf';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import {
  type StoreAnswer,
  type StoreRequest,
  StoreRequestSchema,
} from '../../../../proto/gen/torchring/v1/compat/store_execute_pb.ts';
import type { Clock, Timer } from '../../base/index.ts';
import { TransportError, transportErrorCodes } from '../errors.ts';

type StoreParts = Omit<MessageInitShape<typeof StoreRequestSchema>, 'id'>;

type StoreCall = ClientDuplexStream<Message, Message>;

export interface StoreCallsDeps {
  readonly clock: Clock;
  readonly address: string;
  readonly begin: () => StoreCall;
  /** The call is over. */
  readonly ended: (call: StoreCall) => void;
  readonly failureOf: (error: unknown) => TransportError;
}

interface Waiting {
  readonly resolve: (response: StoreAnswer) => void;
  readonly reject: (error: TransportError) => void;
  readonly timer: Timer;
}

const idMax = 2 ** 32 - 1;

export class StoreCalls {
  readonly #deps: StoreCallsDeps;
  readonly #waiting = new Map<number, Waiting>();
  #call: StoreCall | undefined;
  #lastId = 0;

  constructor(deps: StoreCallsDeps) {
    this.#deps = deps;
  }

  /** Rejects with TransportError: the peer's own, or how the call failed. */
  send(parts: StoreParts, deadlineMs: number): Promise<StoreAnswer> {
    const { address, clock } = this.#deps;
    return new Promise((resolve, reject) => {
      const call = this.#call ?? this.#begin();
      const id = (this.#lastId % idMax) + 1;
      this.#lastId = id;
      const timer = clock.after(deadlineMs, () => {
        this.#waiting.delete(id);
        const text = `call to ${address}: no answer within ${deadlineMs} ms`;
        reject(new TransportError(transportErrorCodes.deadline, text));
      });
      this.#waiting.set(id, { resolve, reject, timer });
      call.write(create(StoreRequestSchema, { ...parts, id } as StoreRequest));
    });
  }

  /** Fails the pending requests. */
  end(): void {
    this.#call?.cancel();
  }

  #begin(): StoreCall {
    const call = this.#deps.begin();
    this.#call = call;
    call.on('data', (message: Message) => this.#answered(message as StoreAnswer));
    call.on('error', (error: unknown) => this.#over(call, error));
    call.on('end', () => this.#over(call, new Error('the peer closed the stream')));
    return call;
  }

  #answered(response: StoreAnswer): void {
    const waiting = this.#waiting.get(response.id);
    // Its deadline has passed.
    if (waiting === undefined) return;
    this.#waiting.delete(response.id);
    waiting.timer.cancel();
    if (response.errorCode === '') waiting.resolve(response);
    else
      waiting.reject(
        new TransportError(response.errorCode, `call to ${this.#deps.address}: ${response.error}`),
      );
  }

  #over(call: StoreCall, error: unknown): void {
    // An error comes before the end or after it.
    if (this.#call !== call) return;
    this.#call = undefined;
    this.#deps.ended(call);
    const failure = this.#deps.failureOf(error);
    for (const { timer, reject } of this.#waiting.values()) {
      timer.cancel();
      reject(failure);
    }
    this.#waiting.clear();
  }
}
