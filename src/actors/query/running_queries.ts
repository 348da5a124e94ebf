/** The API's queries that are running or queued on this node, which an admin can cancel. */
import { randomUUID } from 'node:crypto';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import type { Caller } from './caller_usage.ts';
import { shortened } from './query_activity.ts';

export interface RunningQuery {
  readonly id: string;
  readonly query: string;
  /** The user or tenant, or empty. */
  readonly user: string;
  readonly scope: Caller['scope'];
  readonly node: string;
  readonly elapsedSeconds: number;
}

export class RunningQueries {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #queries = new Map<
    string,
    { query: string; user: string; scope: Caller['scope']; startedMs: number; abort: AbortController }
  >();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** `run` gets a signal that both the client and `cancel` abort. */
  async track<R>(
    query: string,
    { caller: user = '', scope }: Caller,
    client: AbortSignal,
    run: (signal: AbortSignal) => Promise<R>,
  ): Promise<R> {
    client.throwIfAborted();
    const [id, abort] = [randomUUID(), new AbortController()];
    const onAbort = (): void => abort.abort(client.reason);
    client.addEventListener('abort', onAbort);
    this.#queries.set(id, { query, user, scope, abort, startedMs: this.#clock.monotonicMs() });
    try {
      return await run(abort.signal);
    } catch (error) {
      throw abort.signal.aborted && !client.aborted ? abort.signal.reason : error;
    } finally {
      this.#queries.delete(id);
      client.removeEventListener('abort', onAbort);
    }
  }

  /** Returns the query, if it is on this node. */
  cancel(id: string): Pick<RunningQuery, 'query' | 'user'> | undefined {
    const found = this.#queries.get(id);
    found?.abort.abort(new CodedError('canceled', 'query was canceled by an admin'));
    return found && { query: shortened(found.query), user: found.user };
  }

  list(node: string): RunningQuery[] {
    const nowMs = this.#clock.monotonicMs();
    return Array.from(this.#queries, ([id, { query, user, scope, startedMs }]) => ({
      id,
      query: shortened(query),
      user,
      scope,
      node,
      elapsedSeconds: (nowMs - startedMs) / 1000,
    }));
  }
}
