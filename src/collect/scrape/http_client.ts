/**
 * GET with everything a job's HTTP section asks for: authentication, TLS, proxy, custom headers, redirects,
 * a deadline over the whole exchange, and bounds on what is read, before and after decompression.
 */
import { type Clock, errorText, type Ticket, type Timer } from '../../lib/base/index.ts';
import type { HttpClientConfig } from '../../lib/config/index.ts';
import {
  type HttpConnections,
  type OutgoingRequest,
  openDispatcher,
  type Reply,
  requestErrorText,
  send,
  statusText,
  type TakeChunk,
} from '../../lib/http/index.ts';
import { quoteGo } from '../../lib/model/index.ts';
import { type BodyRoom, ReceivedBody, unpackBody } from './body.ts';
import { isSkipped, ScrapeError } from './errors.ts';

/** The deadline of the scrape cuts off connecting too; the bound here only ends what nobody waits for. */
const connections = { perOriginMax: 1_000, idleMs: 5 * 60_000, connectTimeoutMs: 60_000 };

export interface HttpGet {
  readonly url: string;
  /** A Unix socket to connect to instead of the URL's host. */
  readonly socketPath?: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  /** Bound on the uncompressed body; 0: only the absolute one. */
  readonly bodyBytesMax: number;
  /** About how large the uncompressed body will be, when that is known. */
  readonly bodyBytesExpected?: number;
  /** The memory that the scrape was admitted with. */
  readonly ticket?: Ticket | undefined;
  readonly signal?: AbortSignal;
  readonly onConnect?: OutgoingRequest['onConnect'];
  /** Set by `testConnection`. */
  readonly isConnectionTest?: boolean;
  /** The body is for another node, which decompresses it with `unpackFetched`. */
  readonly keepsEncoding?: boolean;
}

export interface HttpResponse {
  readonly contentType: string;
  readonly body: Uint8Array;
  /** The Content-Encoding, with `keepsEncoding`. */
  readonly encoding?: string;
  /** Gives the body's memory back; nobody may read it afterwards. To be called also when the body is no good. */
  readonly release?: () => void;
}

/** One per job: connections and credentials are shared by its targets. */
export interface HttpClient {
  /** Resolves on status 200; otherwise rejects with a ScrapeError that names the URL or the status. */
  get(get: HttpGet): Promise<HttpResponse>;
  close(): Promise<void>;
}

/**
 * Reads the TLS files; throws ScrapeError when one is missing. With `isLate`, each scrape fails instead until they exist.
 * `room` is shared by the clients of a thread.
 */
export async function createHttpClient(
  config: HttpClientConfig,
  clock: Clock,
  room: BodyRoom,
  isLate = false,
): Promise<HttpClient> {
  let opened: HttpConnections | undefined;
  const open = async (): Promise<HttpConnections> => {
    const created = await openDispatcher(config, connections);
    opened ??= created;
    return opened;
  };
  try {
    if (!isLate) await open();
  } catch (cause) {
    throw new ScrapeError('request', errorText(cause), { cause });
  }
  /** This pool never keeps a connection, because an open one does not show that its route still works. */
  let forTests: HttpConnections | undefined;
  /** By the signals of callers that make one request after the other. */
  const deadlines = new WeakMap<AbortSignal, Deadline>();
  return {
    get: async (get) => {
      const { signal: asker, timeoutMs, socketPath } = get;
      const last = asker && deadlines.get(asker);
      const deadline = last?.isFree === true ? last : new Deadline(asker);
      deadline.begin(clock, timeoutMs);
      let own: HttpConnections | undefined;
      try {
        // Sockets may share a URL, by which the pool finds connections. Connecting to one is cheap, so nothing is kept.
        if (socketPath)
          own = await openDispatcher(
            { ...config, proxyUrl: '', proxyFromEnvironment: false, socketPath },
            connections,
          );
        if (get.isConnectionTest !== true)
          return await fetchBody(get, config, own ?? opened ?? (await open()), room, deadline);
        forTests ??= await openDispatcher(config, connections);
        return await fetchBody(get, config, forTests, room, deadline);
      } catch (cause) {
        throw deadline.explained(cause, get.url);
      } finally {
        void own?.destroy();
        deadline.end();
        if (deadline !== last && asker !== undefined) deadlines.set(asker, deadline);
      }
    },
    close: async () => {
      await Promise.all([opened?.destroy(), forTests?.destroy()]);
    },
  };
}

/** Opens a new connection as a scrape would, and closes it without a request. Rejects with a ScrapeError. */
export async function testConnection(client: Pick<HttpClient, 'get'>, get: HttpGet): Promise<void> {
  let isConnected = false;
  const onConnect: HttpGet['onConnect'] = (address) => {
    get.onConnect?.(address);
    isConnected = true;
    throw new Error('the connection was only a test');
  };
  await client.get({ ...get, onConnect, isConnectionTest: true }).catch((error: unknown) => {
    if (!isConnected) throw error;
  });
}

const stays = (): void => undefined;

/** Aborts a request at its timeout or by the caller's signal. Can be reused if it has not fired. */
class Deadline {
  readonly #asker: AbortSignal | undefined;
  readonly #controller = new AbortController();
  readonly signal: AbortSignal = this.#controller.signal;
  #timer: Timer | undefined;
  #isLate = false;
  /** The response has begun. As in Prometheus, later failures are not reported as failures of the request. */
  isAnswered = false;

  constructor(asker: AbortSignal | undefined) {
    this.#asker = asker;
    // A permanent listener saves creating a listener list for each request.
    this.signal.addEventListener('abort', stays);
    if (asker?.aborted === true) this.#controller.abort();
    else asker?.addEventListener('abort', this.#onGivenUp, { once: true });
  }

  readonly #onGivenUp = (): void => this.#controller.abort();

  begin(clock: Clock, timeoutMs: number): void {
    this.isAnswered = false;
    this.#timer = clock.after(timeoutMs, this.#onLate);
  }

  readonly #onLate = (): void => {
    this.#isLate = true;
    this.#controller.abort();
  };

  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.signal.aborted) this.#asker?.removeEventListener('abort', this.#onGivenUp);
  }

  /** Whether it can serve another exchange. */
  get isFree(): boolean {
    return this.#timer === undefined && !this.signal.aborted;
  }

  /** The error of a request, in Prometheus' words. */
  explained(cause: unknown, url: string): ScrapeError {
    const where = this.isAnswered ? '' : `Get ${quoteGo(url)}: `;
    if (this.#isLate && !isSkipped(cause))
      return new ScrapeError('timeout', `${where}context deadline exceeded`, { cause });
    if (cause instanceof ScrapeError) return cause;
    const text = this.isAnswered ? bodyErrorText(cause) : requestErrorText(cause);
    return new ScrapeError('request', where + text, { cause });
  }
}

/** A body that ends early, on the wire or in its compressed form. */
function bodyErrorText(cause: unknown): string {
  const code = cause instanceof Error && 'code' in cause ? cause.code : '';
  if (code === 'EOF' || code === 'Z_BUF_ERROR') return 'unexpected EOF';
  const text = requestErrorText(cause);
  return text === 'incorrect header check' ? 'gzip: invalid header' : text;
}

async function fetchBody(
  get: HttpGet,
  config: HttpClientConfig,
  opened: HttpConnections,
  room: BodyRoom,
  deadline: Deadline,
): Promise<HttpResponse> {
  const { url, headers, bodyBytesMax, bodyBytesExpected = 0, onConnect } = get;
  const { signal } = deadline;
  const received = new ReceivedBody(room, bodyBytesMax, get.ticket);
  const receive = ({ status, headers: told }: Reply): TakeChunk | undefined => {
    deadline.isAnswered = true;
    const isCompressed = told['content-encoding'] !== undefined;
    received.announce(String(told['content-length'] ?? ''), isCompressed ? 0 : bodyBytesExpected);
    return status === 200 ? received.take : undefined;
  };
  try {
    const response = await send({ method: 'GET', url, headers, signal, receive, onConnect }, config, opened);
    const { status, reason } = response;
    if (status !== 200)
      throw new ScrapeError('http_status', `server returned HTTP status ${statusText(status, reason)}`, {
        status,
      });
    const encoding = String(response.headers['content-encoding'] ?? '');
    const contentType = [response.headers['content-type']].flat()[0] ?? '';
    if (get.keepsEncoding === true)
      return { body: received.bytes, release: () => received.release(), contentType, encoding };
    const options = { encoding, bytesExpected: bodyBytesExpected, signal };
    const { bytes: body, release } = await unpackBody(received, options, room);
    return { body, release, contentType };
  } catch (error) {
    received.release();
    throw error;
  }
}

/** Takes a response that another node has fetched, under the same limits as one of this node. Rejects with a ScrapeError. */
export async function unpackFetched(
  { contentType, encoding = '', body }: HttpResponse,
  { bodyBytesMax, bodyBytesExpected = 0, ticket, signal }: HttpGet & { readonly signal: AbortSignal },
  room: BodyRoom,
): Promise<HttpResponse> {
  const received = new ReceivedBody(room, bodyBytesMax, ticket);
  try {
    // A release frees the whole buffer, which a small body shares with the rest of its packet.
    received.take(new Uint8Array(body));
    const { bytes, release } = await unpackBody(
      received,
      { encoding, bytesExpected: bodyBytesExpected, signal },
      room,
    );
    return { body: bytes, release, contentType };
  } catch (cause) {
    received.release();
    throw cause instanceof ScrapeError ? cause : new ScrapeError('request', bodyErrorText(cause), { cause });
  }
}
