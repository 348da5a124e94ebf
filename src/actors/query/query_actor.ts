/**
 * One running query. It holds the query's cancellation and responds once. A worker runs a limited number at a time;
 * further ones wait in a bounded queue.
 */
import { CodedError } from '../../lib/base/index.ts';
import type { ActorContext, ActorProps, Behavior, ReplyTo } from '../../lib/runtime/index.ts';

export interface QueryDeps<R> {
  readonly run: (signal: AbortSignal) => Promise<R>;
  readonly replyTo: ReplyTo<R>;
  /** The buffers of a result that are transferred to the caller, so that a large result is not copied. */
  readonly buffersOf?: (result: R) => readonly ArrayBuffer[];
}

export type QueryMessage = { readonly type: 'cancel' };

class QueryBehavior<R> implements Behavior<QueryMessage> {
  readonly #deps: QueryDeps<R>;
  readonly #abort = new AbortController();
  #isOver = false;

  constructor(deps: QueryDeps<R>) {
    this.#deps = deps;
  }

  started(context: ActorContext<QueryMessage>): void {
    const { run, replyTo, buffersOf } = this.#deps;
    run(this.#abort.signal)
      .then(
        (result) => replyTo.ok(result, buffersOf?.(result)),
        (error: unknown) => replyTo.fail(error instanceof Error ? error : new Error(String(error))),
      )
      .finally(() => {
        this.#isOver = true;
        context.stopSelf();
      });
  }

  receive(): void {
    this.#abort.abort(new CodedError('canceled', 'the query was cancelled by its client'));
  }

  stopped(): void {
    // The usual case. Creating an error with its stack would cost a small query a tenth of its time.
    if (this.#isOver) return;
    this.#abort.abort(new CodedError('canceled', 'the node is stopping'));
  }
}

export function queryProps<R>(deps: QueryDeps<R>): ActorProps<QueryMessage> {
  return { kind: 'query', create: () => new QueryBehavior(deps), supervision: { onFailure: 'stop' } };
}
