/** Requests to a provider's HTTP API, with a deadline, a size limit, pacing and retries. */

import {
  backoffMs,
  errorText,
  gunzipInput,
  InputBudget,
  InputLimitError,
  parseJsonReply,
  pause,
} from '../../lib/base/index.ts';
import type { HttpClientConfig } from '../../lib/config/index.ts';
import {
  BodyBeginning,
  type HttpConnections,
  openDispatcher,
  type Reply,
  requestErrorText,
  retryAfterMs,
  send,
  shownUrl,
  statusText,
  type TakeChunk,
} from '../../lib/http/index.ts';
import { ApiError } from './errors.ts';
import type { DiscoveryDeps } from './refresh.ts';
import { RequestPace } from './request_pace.ts';
import { backoff, withDeadline } from './waiting.ts';

const bodyBytesMax = 128 * 1024 * 1024;
const errorLengthMax = 500;
const attemptsMax = { throttled: 6, failed: 3 } as const;
const retryAfterMsMax = 60_000;
const failedStatuses: readonly number[] = [500, 502, 503, 504];
/** ECS throttles with status 400, EC2 with 503, and GCE and Hetzner Robot with 403. */
const throttledText = /ThrottlingException|RequestLimitExceeded|rate_?limit_?exceeded/i;
const poolLimits = { perOriginMax: 64, idleMs: 5 * 60_000, connectTimeoutMs: 10_000 };

export interface ApiRequest {
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly method?: 'GET' | 'POST' | 'PUT';
  readonly body?: string;
  readonly timeoutMs?: number;
  /** Default: only 200. */
  readonly successStatuses?: readonly number[];
  /** Called when a successful response begins. The body is then streamed instead of returned. */
  readonly stream?: () => TakeChunk;
}

export interface ApiResponse extends Reply {
  readonly text: string;
}

export class ApiClient {
  readonly #config: HttpClientConfig;
  readonly #deps: DiscoveryDeps;
  readonly #socketPath: string | undefined;
  readonly #pace: RequestPace;
  #pool: Promise<HttpConnections> | undefined;

  constructor(config: HttpClientConfig, deps: DiscoveryDeps, socketPath?: string) {
    this.#config = config;
    this.#deps = deps;
    this.#pace = new RequestPace(deps.clock);
    this.#socketPath = socketPath;
  }

  /** Rejects with ApiError unless the status is one of `successStatuses`. */
  async request(request: ApiRequest, signal: AbortSignal): Promise<ApiResponse> {
    const { clock, random } = this.#deps;
    for (let attempt = 1, failures = 0; ; attempt++) {
      const turn = await this.#pace.turn(signal);
      const response = await withDeadline(
        clock,
        signal,
        (limited) => this.#send(request, limited),
        request.timeoutMs,
      ).catch((cause: unknown) => {
        // The connection may be dead without having closed, and HTTP/2 would reuse it.
        if (!signal.aborted)
          this.#pool?.then(
            (pool) => pool.retire(),
            () => undefined,
          );
        throw new ApiError(0, `${this.#describe(request)}: ${requestErrorText(cause)}`, { cause });
      });
      const { status, text } = response;
      if (request.successStatuses?.includes(status) ?? status === 200) {
        this.#pace.succeeded();
        return response;
      }
      const waitMs = retryAfterMs(response, clock.nowMs()) ?? backoffMs(backoff, attempt, random);
      const isThrottled = status === 429 || throttledText.test(text);
      if (isThrottled) this.#pace.throttled(turn);
      // A watch resumes by itself, and counts its failures.
      const isRetried = isThrottled
        ? attempt < attemptsMax.throttled
        : !request.stream && failedStatuses.includes(status) && ++failures < attemptsMax.failed;
      if (!isRetried || waitMs > retryAfterMsMax) {
        throw new ApiError(
          isThrottled ? 429 : status,
          `${this.#describe(request)}: server returned HTTP status ${statusText(status)}: ${errorDetail(text)}`,
        );
      }
      await pause(clock, waitMs, signal);
    }
  }

  async json<T>(request: ApiRequest, signal: AbortSignal): Promise<T> {
    return (await this.jsonResponse<T>(request, signal)).body;
  }

  async jsonResponse<T>(
    request: ApiRequest,
    signal: AbortSignal,
  ): Promise<{ body: T; headers: Reply['headers'] }> {
    const { text, headers } = await this.request(request, signal);
    try {
      return { body: parseJsonReply(text) as T, headers };
    } catch (cause) {
      const reason = cause instanceof InputLimitError ? errorText(cause) : 'the response is not valid JSON';
      throw new ApiError(0, `${this.#describe(request)}: ${reason}`, { cause });
    }
  }

  async close(): Promise<void> {
    await this.#pool?.then(
      (pool) => pool.destroy(),
      () => undefined,
    );
  }

  #describe({ url, method = 'GET' }: ApiRequest): string {
    const socket = this.#socketPath === undefined ? '' : ` on ${this.#socketPath}`;
    return `${method} "${shownUrl(url).replace(/\?.*/, '')}"${socket}`;
  }

  async #send(
    { url, method = 'GET', headers, body, stream }: ApiRequest,
    signal: AbortSignal,
  ): Promise<ApiResponse> {
    this.#pool ??= openDispatcher({ ...this.#config, socketPath: this.#socketPath }, poolLimits).catch(
      (error: unknown) => {
        this.#pool = undefined;
        throw error;
      },
    );
    const received = new BodyBeginning(bodyBytesMax, new InputBudget('the response'));
    const result = await send(
      {
        url,
        signal,
        method,
        ...(body === undefined ? {} : { body }),
        headers: {
          'user-agent': `Torchring/${this.#deps.version}`,
          'accept-encoding': stream ? 'identity' : 'gzip',
          ...headers,
        },
        receive: ({ status }) => (status === 200 && stream ? stream() : received.take),
      },
      this.#config,
      await this.#pool,
    );
    let bytes = received.isCut ? undefined : received.bytes;
    if (bytes !== undefined && result.headers['content-encoding'] === 'gzip')
      bytes = await gunzipInput(bytes, 'the response', bodyBytesMax);
    if (bytes === undefined) throw new Error(`the response is larger than ${bodyBytesMax} bytes`);
    return { ...result, text: bytes.toString() };
  }
}

/** The message of a JSON error response, or else the start of its text. */
function errorDetail(text: string): string {
  try {
    const body = parseJsonReply(text) as { message?: string; error?: { message?: string } };
    return (body.message ?? body.error?.message ?? text).slice(0, errorLengthMax);
  } catch {
    return text
      .slice(0, errorLengthMax)
      .replace(/(<[^>]*>|\s)+/g, ' ')
      .trim();
  }
}

/** Adds a credential as one of the section's headers: a redirect to another host drops it, and `file` is read for each request. */
export function withSecretHeader(
  config: HttpClientConfig,
  name: string,
  secret: string,
  file = '',
): HttpClientConfig {
  const header = { values: [], secrets: file ? [] : [secret], files: file ? [file] : [] };
  return { ...config, httpHeaders: { ...config.httpHeaders, [name]: header } };
}

/** Omits empty parameters, and repeats those that are lists. */
export function queryString(
  parameters: Readonly<Record<string, string | readonly string[] | undefined>>,
): string {
  const query = new URLSearchParams();
  for (const [name, values] of Object.entries(parameters)) {
    for (const value of [values].flat()) if (value) query.append(name, value);
  }
  return query.toString();
}

/** The list that is the body, or its field. A response without it is an error, so that it does not remove all targets. */
export function listIn<T>(body: unknown, field?: string): T[] {
  const items = field === undefined ? body : (body as Record<string, unknown> | null)?.[field];
  if (items === null || Array.isArray(items)) return items ?? [];
  throw new ApiError(0, `the response has no list${field === undefined ? '' : ` of ${field}`}`);
}

const pagesMax = 10_000;

/** Collects a paged list. `readPage` gets an empty token for the first page. */
export async function allPages<T>(
  readPage: (token: string) => Promise<{ items: readonly T[]; next: string | undefined }>,
): Promise<T[]> {
  const pages: (readonly T[])[] = [];
  for (let token = ''; pages.length < pagesMax;) {
    const { items, next } = await readPage(token);
    pages.push(items);
    if (!next) return pages.flat();
    if (next === token) throw new ApiError(0, 'the server returned the same page token twice');
    token = next;
  }
  throw new ApiError(0, `the list has more than ${pagesMax} pages`);
}
