/** Calls the HTTP API of a cluster, and repeats a request through restarts and failovers, at the next node if there is one. */
import { type Backoff, backoffMs, type Clock, delay, errorText } from '../../lib/base/index.ts';

export interface ApiRequest {
  readonly method: 'GET' | 'POST';
  /** Below the node's URL, with a leading slash. */
  readonly path: string;
  readonly body?: Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  readonly deadlineMs: number;
}

export interface NodeConnection {
  /** Rejects, with a message for the user, when there is no complete response. */
  send(request: ApiRequest): Promise<{ readonly status: number; readonly body: Uint8Array }>;
  close(): Promise<void>;
}

export interface ClusterApiOptions {
  readonly clock: Clock;
  /** Called with the reason for retries, at most every ten seconds. */
  readonly onRetry?: ((reason: string) => void) | undefined;
  /** How long one request is repeated. Default: three minutes. */
  readonly waitMaxMs?: number | undefined;
}

const backoff: Backoff = { firstMs: 200, maxMs: 2_000 };
const reportEveryMs = 10_000;
/** Longer than a node works on a request. */
const responseDeadlineMs = 150_000;
/** Includes the statuses of a proxy whose backend is restarting. */
const retriedStatuses: ReadonlySet<number> = new Set([429, 502, 503, 504]);

export class ClusterApi {
  readonly clock: Clock;
  readonly #nodes: readonly NodeConnection[];
  readonly #options: ClusterApiOptions;
  readonly #closed = new AbortController();
  #current = 0;
  #hasResponded = false;
  #reportedMs = Number.NEGATIVE_INFINITY;

  constructor(nodes: readonly NodeConnection[], options: ClusterApiOptions) {
    this.clock = options.clock;
    this.#nodes = nodes;
    this.#options = options;
  }

  /** Resolves with the body of a successful response. The request must be safe to repeat. */
  async call(request: Omit<ApiRequest, 'deadlineMs'>): Promise<Uint8Array> {
    const { clock, onRetry, waitMaxMs = 180_000 } = this.#options;
    const untilMs = clock.monotonicMs() + waitMaxMs;
    for (let attempt = 1; ; attempt++) {
      const node = this.#current;
      const outcome = await this.#attempt(this.#nodes[node] as NodeConnection, request);
      if (typeof outcome !== 'string') return outcome;
      // An address that has never worked is more likely wrong than restarting.
      if (!this.#hasResponded && attempt >= this.#nodes.length) throw new Error(outcome);
      const nowMs = clock.monotonicMs();
      if (nowMs >= untilMs) throw new Error(`${outcome} (retried for ${waitMaxMs / 1000} s)`);
      if (attempt > 1 && nowMs - this.#reportedMs >= reportEveryMs) {
        this.#reportedMs = nowMs;
        onRetry?.(outcome);
      }
      this.#current = (node + 1) % this.#nodes.length;
      await delay(clock, backoffMs(backoff, attempt), this.#closed.signal);
    }
  }

  /** Resolves with the body, or with the reason to try again. */
  async #attempt(
    node: NodeConnection,
    request: Omit<ApiRequest, 'deadlineMs'>,
  ): Promise<Uint8Array | string> {
    this.#closed.signal.throwIfAborted();
    const response = await node.send({ ...request, deadlineMs: responseDeadlineMs }).catch(errorText);
    if (typeof response === 'string') return response;
    this.#hasResponded = true;
    const { status, body } = response;
    if (status >= 200 && status < 300) return body;
    if (retriedStatuses.has(status)) return reasonOf(body);
    if (status === 404 || status === 405)
      throw new Error(
        `the server has no ${request.path}; check the URL, and upgrade the cluster (HTTP ${status})`,
      );
    throw new Error(`${reasonOf(body)} (HTTP ${status})`);
  }

  /** Ends the requests in progress. */
  async close(): Promise<void> {
    this.#closed.abort(new Error('the connection to the cluster was closed'));
    await Promise.all(this.#nodes.map((node) => node.close()));
  }
}

function reasonOf(body: Uint8Array): string {
  const text = new TextDecoder().decode(body);
  try {
    return (JSON.parse(text) as { error: string }).error.toString();
  } catch {
    return text.split('\n', 1)[0]?.slice(0, 200) ?? '';
  }
}
