/** Makes and serves the calls between nodes, on the control thread. */
import { type Clock, CodedError, errorText } from '../base/index.ts';
import { runtimeErrorCodes } from '../runtime/index.ts';
import { type Call, type CallOptions, type SentCall, sentCall } from './call.ts';
import { CallHandlers, type Handler, sendToThread, type Thread } from './handlers.ts';
import { decodeResults, toJson } from './results.ts';

export interface CallsDeps {
  readonly nodeId: string;
  /** Includes this node. */
  readonly liveNodes: () => readonly string[];
  /** Has another node `serve` the call. Enforces the deadline. */
  readonly send: (
    nodeId: string,
    sent: SentCall,
    isCommand: boolean,
    signal?: AbortSignal,
  ) => Promise<Uint8Array[]>;
  readonly workers: { readonly running: readonly Thread[]; readonly isComplete: boolean };
  readonly clock: Clock;
}

export interface Gathered<Result> {
  readonly results: Result[];
  /** The errors of the nodes that did not respond, by node. */
  readonly failures: ReadonlyMap<string, unknown>;
  /** One for each failure, for an API response. */
  readonly warnings: string[];
}

type ClusterKind = 'workers' | 'control';

export class Calls extends CallHandlers {
  readonly #deps: CallsDeps;
  readonly #ifSilent = new Map<string, readonly unknown[]>();

  constructor(deps: CallsDeps) {
    super(deps.clock);
    this.#deps = deps;
  }

  /**
   * Adds the control thread's results to a worker call, and makes the node respond even if a worker cannot. The handler
   * runs first. A worker that is starting is skipped; one that fails or takes half the deadline counts as `ifSilent`.
   */
  handleBeforeWorkers<Request, Result>(
    call: Call<'workers', Request, Result>,
    handler: NoInfer<Handler<Request, Iterable<Result>>>,
    ifSilent: readonly NoInfer<Result>[] = [],
  ): void {
    this.handle(call, handler);
    this.#ifSilent.set(call.name, ifSilent);
  }

  /** Calls one node, which may be this one. Rejects if it, or one of its workers, does not respond. */
  async node<Kind extends ClusterKind, Request, Result>(
    nodeId: string,
    call: Call<Kind, Request, Result>,
    request: NoInfer<Request>,
    options: CallOptions = {},
  ): Promise<Kind extends 'workers' ? Result[] : Result> {
    const results = await this.#results(nodeId, sentCall(call, request, options), call.isCommand, options);
    return (call.kind === 'workers' ? results : results[0]) as never;
  }

  /** Calls the workers of this node. */
  here<Request, Result>(
    call: Call<'workers', Request, Result>,
    request: NoInfer<Request>,
  ): Promise<Result[]> {
    return this.node(this.#deps.nodeId, call, request);
  }

  /** Calls all live nodes, or `nodes`. Rejects only if the signal is aborted. */
  async all<Request, Result>(
    call: Call<ClusterKind, Request, Result>,
    request: NoInfer<Request>,
    options: CallOptions & { readonly nodes?: readonly string[] } = {},
  ): Promise<Gathered<Result>> {
    const failures = new Map<string, unknown>();
    const lists = (options.nodes ?? this.#deps.liveNodes()).map((id) =>
      this.#results(id, sentCall(call, request, options), call.isCommand, options).catch((error: unknown) => {
        options.signal?.throwIfAborted();
        failures.set(id, error);
        return [];
      }),
    );
    const results = (await Promise.all(lists)).flat() as Result[];
    const warnings = Array.from(
      failures,
      ([id, error]) => `incomplete answer: node ${id} did not answer (${errorText(error)})`,
    );
    return { results, failures, warnings };
  }

  /** This node's encoded results. */
  async serve(sent: SentCall, signal: AbortSignal): Promise<Uint8Array[]> {
    if (sent.kind === 'control') {
      const result = await this.run(sent, signal);
      return result === undefined ? [] : [toJson([result])];
    }
    if (sent.kind !== 'workers') throw new CodedError('bad_request', `the call ${sent.name} is local`);
    const { workers } = this.#deps;
    const ask = (deadlineMs: number): Promise<Uint8Array[]>[] =>
      workers.running.map((one) => sendToThread(one, { ...sent, deadlineMs }, { signal }));
    const ifSilent = this.#ifSilent.get(sent.name);
    if (ifSilent === undefined) {
      if (!workers.isComplete) throw new CodedError('unavailable', 'a worker of this node is starting');
      return (await Promise.all(ask(sent.deadlineMs))).flat();
    }
    const own = (await this.run(sent, signal)) as Uint8Array[];
    const others = ask(sent.deadlineMs / 2).map((chunks) => chunks.catch(() => toJson(ifSilent)));
    return own.concat(...(await Promise.all(others)));
  }

  async #results(
    nodeId: string,
    sent: SentCall,
    isCommand: boolean,
    { signal }: CallOptions,
  ): Promise<unknown[]> {
    const { send, clock, nodeId: self } = this.#deps;
    const chunks = nodeId === self ? this.#serveOwn(sent, signal) : send(nodeId, sent, isCommand, signal);
    return decodeResults(await chunks, clock);
  }

  /** Enforces the deadline and cancellation, as the channel does for another node. */
  #serveOwn(sent: SentCall, signal: AbortSignal | undefined): Promise<Uint8Array[]> {
    signal?.throwIfAborted();
    const ended = new AbortController();
    const timer = this.#deps.clock.after(sent.deadlineMs, () =>
      ended.abort(
        new CodedError(
          runtimeErrorCodes.deadline,
          `no response to ${sent.name} within ${sent.deadlineMs} ms`,
        ),
      ),
    );
    const cancel = (): void => ended.abort(signal?.reason);
    signal?.addEventListener('abort', cancel);
    return new Promise<Uint8Array[]>((resolve, reject) => {
      ended.signal.addEventListener('abort', () => reject(ended.signal.reason));
      this.serve(sent, ended.signal).then(resolve, reject);
    }).finally(() => {
      timer.cancel();
      signal?.removeEventListener('abort', cancel);
    });
  }
}
