/** The handlers of one thread, and the actor messages with which the other threads of its node reach them. */
import { type Transferable, threadId } from 'node:worker_threads';
import { assert, type Clock, CodedError, runPaced } from '../base/index.ts';
import { type ActorRef, type ReplyTo, runtimeErrorCodes, settle } from '../runtime/index.ts';
import {
  type Call,
  type CallContext,
  type CallKind,
  type CallOptions,
  type SentCall,
  sentCall,
} from './call.ts';
import { encodeResults } from './results.ts';

export type CallMessage =
  | (SentCall & { readonly type: 'call'; readonly id: string; readonly replyTo: ReplyTo<unknown> })
  | { readonly type: 'cancel'; readonly id: string };

/** An actor that passes these messages to its thread's handlers. */
export type Thread = Pick<ActorRef<CallMessage>, 'ask' | 'tell'>;

export type Handler<Request, Result> = (request: Request, context: CallContext) => Result | Promise<Result>;

interface Registered {
  readonly kind: CallKind;
  readonly handler: Handler<never, unknown>;
  readonly transferred: ((result: never) => readonly ArrayBuffer[]) | undefined;
}

export class CallHandlers {
  readonly #clock: Clock;
  readonly #registered = new Map<string, Registered>();
  readonly #running = new Map<string, AbortController>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `transferred` names the buffers of a local call's result that move to the caller instead of being copied. */
  handle<Kind extends CallKind, Request, Result>(
    { kind, name }: Call<Kind, Request, Result>,
    handler: NoInfer<Handler<Request, Kind extends 'workers' ? Iterable<Result> : Result>>,
    transferred?: NoInfer<(result: Result) => readonly ArrayBuffer[]>,
  ): void {
    assert(!this.#registered.has(name), `the call ${name} has two handlers`);
    this.#registered.set(name, { kind, handler, transferred });
  }

  /** Starts the handler before it returns, so calls keep their order among the actor's other messages. */
  receive(message: CallMessage): void {
    if (message.type === 'cancel') {
      this.#running.get(message.id)?.abort(new CodedError('canceled', 'the request was cancelled'));
      return;
    }
    const abort = new AbortController();
    this.#running.set(message.id, abort);
    const result = this.run(message, abort.signal).finally(() => this.#running.delete(message.id));
    settle(result as Promise<never>, message.replyTo, this.#registered.get(message.name)?.transferred);
  }

  stopped(): void {
    for (const abort of this.#running.values())
      abort.abort(new CodedError('canceled', 'the node is stopping'));
  }

  /** The results of a worker call are returned encoded. */
  protected async run(
    { kind, name, request, scope, deadlineMs }: SentCall,
    signal: AbortSignal,
  ): Promise<unknown> {
    const found = this.#registered.get(name);
    if (found?.kind !== kind) throw new CodedError('unknown_call', `unknown call ${JSON.stringify(name)}`);
    const result = await found.handler(request as never, { signal, scope, deadlineMs });
    if (kind !== 'workers') return result;
    return runPaced(encodeResults(result as Iterable<unknown>), { clock: this.#clock, signal });
  }
}

interface ThreadOptions extends CallOptions {
  /** The parts of the request that move instead of being copied. */
  readonly transfer?: readonly Transferable[];
}

/** Rejects as `ActorRef.ask` does. A cancelled call still waits for its handler, so that a limit on concurrency holds. */
export function callThread<Request, Result>(
  thread: Thread,
  call: Call<'local', Request, Result>,
  request: NoInfer<Request>,
  options: ThreadOptions = {},
): Promise<Result> {
  return sendToThread(thread, sentCall(call, request, options), options);
}

let lastId = 0;

export async function sendToThread<Result>(
  thread: Thread,
  sent: SentCall,
  { signal, transfer }: ThreadOptions,
): Promise<Result> {
  signal?.throwIfAborted();
  const id = `${threadId}/${++lastId}`;
  const cancel = (): void => void thread.tell({ type: 'cancel', id });
  signal?.addEventListener('abort', cancel);
  try {
    return await thread.ask<Result>(
      (replyTo) => ({ ...sent, type: 'call', id, replyTo }),
      sent.deadlineMs,
      transfer,
    );
  } catch (error) {
    if (error instanceof CodedError && error.code === runtimeErrorCodes.deadline) cancel();
    throw error;
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
}
