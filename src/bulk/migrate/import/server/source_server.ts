/** Sends requests to the server that history is read from, and repeats those that fail for a passing reason. */
import {
  type Backoff,
  backoffMs,
  type Clock,
  delay,
  InputBudget,
  InputLimitError,
  parseJsonReply,
} from '../../../../lib/base/index.ts';
import {
  type AwsSigner,
  BodyBeginning,
  createAwsSigner,
  type HttpConnections,
  openDispatcher,
  type Reply,
  requestErrorText,
  retryAfterMs,
  send,
  shownUrl,
} from '../../../../lib/http/index.ts';
import { decodeBytes } from '../../../../lib/model/index.ts';
import { ListShrinker } from './long_list.ts';
import type { ServerSettings } from './settings.ts';
import { incompleteResponse, SourceError, statusError } from './source_error.ts';

export interface SourceServerOptions {
  readonly clock: Clock;
  /** Torchring's, for the User-Agent header. */
  readonly version: string;
  /** How long one request is repeated. Default: three minutes. */
  readonly retryForMs?: number | undefined;
  /** How many requests for samples may run at once. Default: 2. */
  readonly requestsMax?: number | undefined;
  /** Called with the reason for retries, at most every ten seconds. */
  readonly onRetry?: ((reason: string) => void) | undefined;
}

export interface SourceRequest {
  /** Below the server's URL, with a leading slash. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** A request with a body is a POST. */
  readonly body?: string | Uint8Array;
  /** The caller can ask for less, so a request that hits a limit or times out is not repeated, and a dropped one only once. */
  readonly isDivisible?: boolean;
}

/** Consumes the body of a successful response. What it throws fails the attempt. */
export interface BodyReader<T> {
  take(chunk: Uint8Array): void;
  end(): T;
}

const poolLimits = { perOriginMax: 16, idleMs: 30_000, connectTimeoutMs: 10_000 };
const backoff: Backoff = { firstMs: 200, maxMs: 15_000 };
const reportEveryMs = 10_000;
/** Longer than the default query timeout of Prometheus, Mimir and Thanos, which is two minutes. */
const silenceMsMax = 150_000;
const errorBytesMax = 64 * 1024;
/** The size limit of a response that must be held in memory whole. */
export const wholeBodyBytesMax: number = 128 << 20;

export class SourceServer {
  /** Without a password. */
  readonly url: string;
  readonly requestsMax: number;
  readonly clock: Clock;
  readonly #base: string;
  readonly #settings: ServerSettings;
  readonly #options: SourceServerOptions;
  #pool: Promise<HttpConnections> | undefined;
  #signer: AwsSigner | undefined;
  #hasResponded = false;
  /** After 429, 5xx or `Retry-After`, no request starts before this time. */
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #reportedMs = Number.NEGATIVE_INFINITY;

  /** `url` is what precedes `/api/v1/`, or one of the endpoints that samples are read from. */
  constructor(url: string, settings: ServerSettings, options: SourceServerOptions) {
    const base = url.replace(/(\/api\/v1\/(read|export|query))?\/*$/, '');
    this.#base = /^[^/]+:\d+(\/|$)/.test(base) ? `http://${base}` : base;
    this.url = shownUrl(this.#base);
    if (!/^https?:\/\/[^?#]+$/i.test(this.#base) || !URL.canParse(this.#base))
      throw new Error(`${this.url} is not an http:// or https:// URL without a query`);
    this.requestsMax = options.requestsMax ?? 2;
    this.clock = options.clock;
    this.#settings = settings;
    this.#options = options;
  }

  /**
   * The `data` of a GET request to the Prometheus API. A response with warnings counts as a failure. `shrink`
   * replaces each item of its lists as soon as that has arrived.
   */
  data(
    path: string,
    parameters: Readonly<Record<string, string>>,
    signal: AbortSignal,
    shrink?: (item: never) => unknown,
  ): Promise<unknown> {
    const query = String(new URLSearchParams(parameters));
    const read = (): BodyReader<unknown> => {
      const [body, shrinker] = [wholeBody(apiData), shrink && new ListShrinker(shrink)];
      return { take: (chunk) => body.take(shrinker?.take(chunk) ?? chunk), end: body.end };
    };
    return this.request({ path: query === '' ? path : `${path}?${query}` }, read, signal);
  }

  text(path: string, signal: AbortSignal): Promise<string> {
    return this.request({ path }, () => wholeBody(String), signal);
  }

  /** Calls `read` for each attempt that gets a successful status. Rejects with SourceError, the reader's own error or the signal's reason. */
  async request<T>(
    request: SourceRequest,
    read: (reply: Reply) => BodyReader<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const { clock, retryForMs = 180_000 } = this.#options;
    let untilMs: number | undefined;
    let drops = 0;
    for (let failures = 1; ; failures++) {
      const pauseMs = this.#pausedUntilMs - clock.monotonicMs();
      if (pauseMs > 0) await delay(clock, pauseMs, signal);
      try {
        return await this.#attempt(request, read, signal);
      } catch (thrown) {
        signal.throwIfAborted();
        const error = thrown instanceof InputLimitError ? new SourceError('limit', thrown.message) : thrown;
        if (!(error instanceof SourceError)) throw error;
        const reason = `${this.url}${request.path.replace(/\?.*/, '')}: ${error.message}`;
        if (request.isDivisible && this.#hasResponded && isDrop(error) && ++drops > 1)
          throw new SourceError('limit', reason, error.status);
        const isTransient =
          error.kind === 'transient' ||
          (error.kind === 'limit' && !request.isDivisible && (error.status ?? 500) >= 500);
        // An address that has never worked is more likely wrong than restarting.
        if (!isTransient || !this.#hasResponded) throw new SourceError(error.kind, reason, error.status);
        untilMs ??= clock.monotonicMs() + retryForMs;
        if (Math.max(clock.monotonicMs(), this.#pausedUntilMs) >= untilMs) {
          const tried = failures > 1 ? ` (tried ${failures} times)` : '';
          throw new SourceError(error.kind, `${reason}${tried}`, error.status);
        }
        if (failures > 1) this.#report(reason);
      }
      await delay(clock, backoffMs(backoff, failures), signal);
    }
  }

  close(): void {
    this.#pool?.then((pool) => pool.destroy()).catch(() => undefined);
  }

  #report(reason: string): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#reportedMs < reportEveryMs) return;
    this.#reportedMs = nowMs;
    this.#options.onRetry?.(reason);
  }

  async #attempt<T>(
    request: SourceRequest,
    read: (reply: Reply) => BodyReader<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const { clock } = this.#options;
    const abort = new AbortController();
    const silence = new Silence(clock, abort);
    const errorBody = new BodyBeginning(errorBytesMax);
    let reader: BodyReader<T> | undefined;
    const take = (chunk: Uint8Array, reply: Reply): boolean => {
      silence.end();
      if (!isSuccess(reply)) return errorBody.take(chunk);
      try {
        reader ??= read(reply);
        reader.take(chunk);
      } catch (error) {
        abort.abort(error);
      }
      return true;
    };
    let reply: Reply;
    try {
      reply = await this.#send(request, take, AbortSignal.any([signal, abort.signal]));
    } catch (error) {
      // The connection may be dead without having closed, and HTTP/2 would reuse it.
      this.#pool?.then((pool) => pool.retire()).catch(() => undefined);
      abort.signal.throwIfAborted();
      const text = requestErrorText(error);
      throw text.startsWith('dial ') ? new SourceError('transient', text) : new DroppedRequest(text);
    } finally {
      silence.cancel();
    }
    abort.signal.throwIfAborted();
    if (isSuccess(reply)) return (reader ?? read(reply)).end();
    const error = statusError(reply.status, errorBody.bytes.toString());
    const pauseMs =
      retryAfterMs(reply, clock.nowMs()) ??
      (reply.status === 429 || reply.status >= 500 ? backoff.firstMs : 0);
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, clock.monotonicMs() + Math.min(pauseMs, 60_000));
    throw error;
  }

  async #send(
    { path, body, headers: own }: SourceRequest,
    take: (chunk: Uint8Array, reply: Reply) => boolean,
    signal: AbortSignal,
  ): Promise<Reply> {
    const { httpClientConfig, sigv4, headers: configured } = this.#settings;
    const { clock, version } = this.#options;
    // A failure is not kept, so a missing TLS file fails requests only until it appears.
    this.#pool ??= openDispatcher(httpClientConfig, poolLimits).catch((error: unknown) => {
      this.#pool = undefined;
      throw error;
    });
    const pool = await this.#pool;
    if (sigv4 !== undefined) this.#signer ??= await createAwsSigner(sigv4, sigv4.serviceName || 'aps', clock);
    const named = Object.entries(configured).map(([name, value]) => [name.toLowerCase(), value]);
    const request = {
      url: `${this.#base}${path}`,
      headers: { ...Object.fromEntries(named), 'user-agent': `Torchring/${version}`, ...own },
      ...(body === undefined
        ? ({ method: 'GET' } as const)
        : ({ method: 'POST', body, needsBody: true } as const)),
    };
    const headers = (await this.#signer?.sign(request, signal)) ?? request.headers;
    const receive = (reply: Reply) => {
      this.#hasResponded = true;
      return (chunk: Uint8Array) => take(chunk, reply);
    };
    return send({ ...request, headers, signal, receive }, httpClientConfig, pool);
  }
}

/** The server took the request and never finished it, as when it runs out of memory. A proxy reports that as 502. */
const isDrop = (error: SourceError): boolean => error instanceof DroppedRequest || error.status === 502;

class DroppedRequest extends SourceError {
  constructor(message: string) {
    super('transient', message);
  }
}

const isSuccess = ({ status }: Reply): boolean => status >= 200 && status < 300;

/** Aborts a request on which nothing arrives. A response may take any time while its bytes keep coming. */
class Silence {
  readonly #clock: Clock;
  readonly #abort: AbortController;
  #sinceMs: number;
  #timer: { cancel(): void };

  constructor(clock: Clock, abort: AbortController) {
    this.#clock = clock;
    this.#abort = abort;
    this.#sinceMs = clock.monotonicMs();
    this.#timer = clock.after(silenceMsMax, this.#check);
  }

  end(): void {
    this.#sinceMs = this.#clock.monotonicMs();
  }

  cancel(): void {
    this.#timer.cancel();
  }

  readonly #check = (): void => {
    const leftMs = this.#sinceMs + silenceMsMax - this.#clock.monotonicMs();
    if (leftMs > 0) this.#timer = this.#clock.after(leftMs, this.#check);
    else this.#abort.abort(new DroppedRequest(`no data arrived for ${silenceMsMax / 1000} s`));
  };
}

/** A reader that passes the complete body to `finish`. */
export function wholeBody<T>(finish: (body: Buffer) => T): BodyReader<T> {
  const body = new BodyBeginning(wholeBodyBytesMax, new InputBudget('the response'));
  return {
    take(chunk) {
      if (!body.take(chunk))
        throw new SourceError('limit', `the response is larger than ${wholeBodyBytesMax >> 20} MiB`);
    },
    end: () => finish(body.bytes),
  };
}

interface Envelope {
  readonly status?: string;
  readonly data?: unknown;
  readonly error?: string;
  readonly warnings?: readonly string[];
  /** VictoriaMetrics sets it when a storage node did not respond. */
  readonly isPartial?: boolean;
}

export function parseEnvelope(body: Buffer): Envelope {
  try {
    return (parseJsonReply(decodeBytes(body)) as Envelope | null) ?? {};
  } catch (error) {
    if (error instanceof InputLimitError) throw error;
    if (body[0] === 0x7b)
      throw incompleteResponse(`its JSON is invalid, and ends in: ${body.subarray(-200)}`);
    throw new SourceError('fatal', 'the response is not JSON; check the URL and the credentials');
  }
}

export function completeData({ status, data, error, warnings, isPartial }: Envelope): unknown {
  if (status !== 'success') throw incompleteResponse(error ?? 'it has no status');
  // Some releases of Thanos warn in this way of a time for which they have no samples.
  const reasons = warnings?.filter((warning) => !warning.startsWith('No StoreAPIs matched'));
  if (reasons?.length) throw incompleteResponse(`the server warns: ${reasons.join('; ')}`);
  if (isPartial === true) throw incompleteResponse('the server marks it as partial');
  return data;
}

export const apiData = (body: Buffer): unknown => completeData(parseEnvelope(body));
