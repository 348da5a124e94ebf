/** Execute requests over one long-lived stream. When it ends, the pending requests fail and the next one opens another. */
import { create, type Message } from '@bufbuild/protobuf';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import {
  type ExecuteChunk,
  type ExecuteRequest,
  ExecuteRequestSchema,
} from '../../../../proto/gen/torchring/v1/compat/store_execute_pb.ts';
import { TransportError, transportErrorCodes } from '../errors.ts';
import type { StoreCallsDeps } from './store_calls.ts';

type ExecuteCall = ClientDuplexStream<Message, Message>;

/** Called with each chunk. A throw ends the request. */
type TakeChunk = (chunk: ExecuteChunk) => void;

interface Waiting {
  readonly take: TakeChunk;
  /** Called without an error after the last chunk. */
  readonly settle: (error?: unknown) => void;
}

const idMax = 2 ** 32 - 1;

export class ExecuteCalls {
  readonly #deps: StoreCallsDeps;
  readonly #waiting = new Map<number, Waiting>();
  #call: ExecuteCall | undefined;
  #lastId = 0;

  constructor(deps: StoreCallsDeps) {
    this.#deps = deps;
  }

  /** Resolves when the last chunk was taken. Rejects with TransportError, or what `take` throws. */
  run(
    request: ExecuteRequest,
    take: TakeChunk,
    deadlineMs: number,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { address, clock } = this.#deps;
    return new Promise((resolve, reject) => {
      const { cancelled, deadline } = transportErrorCodes;
      if (signal?.aborted === true) {
        reject(new TransportError(cancelled, `call to ${address}: cancelled`));
        return;
      }
      const call = this.#call ?? this.#begin();
      const id = (this.#lastId % idMax) + 1;
      this.#lastId = id;
      const onAbort = (): void =>
        this.#giveUp(id, new TransportError(cancelled, `call to ${address}: cancelled`));
      const timer = clock.after(deadlineMs, () => {
        this.#giveUp(
          id,
          new TransportError(deadline, `call to ${address}: not done within ${deadlineMs} ms`),
        );
      });
      signal?.addEventListener('abort', onAbort, { once: true });
      const settle = (error?: unknown): void => {
        this.#waiting.delete(id);
        timer.cancel();
        signal?.removeEventListener('abort', onAbort);
        if (error === undefined) resolve();
        else reject(error);
      };
      this.#waiting.set(id, { take, settle });
      request.id = id;
      call.write(request);
    });
  }

  /** Fails the pending requests. */
  end(): void {
    this.#call?.cancel();
  }

  #giveUp(id: number, error: unknown): void {
    this.#waiting.get(id)?.settle(error);
    this.#call?.write(create(ExecuteRequestSchema, { id, isOver: true }));
  }

  #begin(): ExecuteCall {
    const call = this.#deps.begin();
    this.#call = call;
    call.on('data', (message: Message) => this.#received(message as ExecuteChunk));
    call.on('error', (error: unknown) => this.#over(call, error));
    call.on('end', () => this.#over(call, new Error('the peer closed the stream')));
    return call;
  }

  #received(chunk: ExecuteChunk): void {
    const waiting = this.#waiting.get(chunk.id);
    // It was given up.
    if (waiting === undefined) return;
    if (chunk.errorCode !== '') {
      const text = `call to ${this.#deps.address}: ${chunk.error}`;
      waiting.settle(new TransportError(chunk.errorCode, text));
      return;
    }
    try {
      waiting.take(chunk);
    } catch (error) {
      this.#giveUp(chunk.id, error);
      return;
    }
    if (chunk.isLast) waiting.settle();
  }

  #over(call: ExecuteCall, error: unknown): void {
    // An error comes before the end or after it.
    if (this.#call !== call) return;
    this.#call = undefined;
    this.#deps.ended(call);
    const failure = this.#deps.failureOf(error);
    for (const { settle } of [...this.#waiting.values()]) settle(failure);
  }
}
