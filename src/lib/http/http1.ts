/**
 * An HTTP/1 connection, driven by Node's own client. Its lenient parser accepts what home-made exporters send and Go
 * reads: bare line feeds, folded headers, padded chunk sizes. That is safe here because responses are never forwarded.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { ProxyServer } from './dialer.ts';
import {
  type Connection,
  ConnectionClosedError,
  type ExchangeOptions,
  headerBytesMax,
  type Reply,
  ResponseReader,
  RetryableError,
} from './exchange.ts';
import { HeadRepair } from './head_repair.ts';
import { transferEncodingError } from './transfer_encoding.ts';

const http = process.getBuiltinModule('node:http');

/** An idle connection is closed this long before the timeout in the server's `Keep-Alive` header. */
const closeMarginMs = 1_000;

/** Requests bypass `http.Agent`, whose bookkeeping for a single socket would take a tenth of a small scrape. */
export class Http1Connection implements Connection {
  readonly #socket: Socket;
  readonly #idleMs: number;
  readonly #proxy: ProxyServer | undefined;
  #isBusy = false;
  #isReused = false;
  /** How long the connection may stay idle after the last response. */
  #keepMs: number;
  /** Set from the first byte of a response on. */
  #head: HeadRepair | undefined;

  /** `proxy` is given when the socket leads to a proxy that forwards the requests. */
  constructor(socket: Socket, idleMs: number, proxy: ProxyServer | undefined) {
    this.#socket = socket;
    this.#proxy = proxy;
    this.#idleMs = idleMs;
    this.#keepMs = idleMs;
    socket.on('free', () => this.#becomeIdle());
    socket.on('timeout', () => {
      if (!this.#isBusy) socket.destroy();
    });
    socket.on('data', (bytes: Buffer) => {
      // Bytes that nobody requested, such as a 408 before the server hangs up, must not become the next response.
      if (!this.#isBusy) socket.destroy();
      this.#head ??= new HeadRepair(true);
      this.#head.apply(bytes);
    });
  }

  #becomeIdle(): void {
    const socket = this.#socket;
    this.#isBusy = false;
    this.#isReused = true;
    // As an agent does. Otherwise the last request and its response stay in memory until the next one.
    Object.assign(socket, { _httpMessage: null });
    if (this.#keepMs <= 0 || !socket.writable) socket.destroy();
    else if (socket.timeout !== this.#keepMs) socket.setTimeout(this.#keepMs);
    socket.unref();
  }

  readonly #connect = (): Socket => this.#socket.ref();

  get isAvailable(): boolean {
    return !this.#isBusy && this.#socket.writable;
  }

  exchange(url: URL, options: ExchangeOptions): Promise<Reply> {
    const { method, path, headers, body } = options;
    const request = http.request({
      createConnection: this.#connect,
      method,
      path: this.#proxy === undefined ? path : options.origin + path,
      headers: {
        Host: url.host,
        ...this.#proxy?.headers,
        ...canonicalHeaders(headers),
        Connection: 'keep-alive',
      },
      insecureHTTPParser: true,
      maxHeaderSize: headerBytesMax,
    });
    this.#isBusy = true;
    this.#head = undefined;
    const reader = new ResponseReader(options, () => this.#socket.destroy());
    let response: IncomingMessage | undefined;
    const fail = (error: Error): void => {
      // Garbage or a reset after a complete response costs the connection, not the response.
      if (response?.complete !== true) reader.fail(this.#failure(error, method));
    };
    request.on('error', fail);
    request.on('upgrade', () => reader.fail(new Error('unexpected 101 Switching Protocols')));
    request.on('response', (message) => {
      response = message;
      this.#keepMs = Math.min(this.#idleMs, announcedIdleMs(message) - closeMarginMs);
      message.on('error', fail).on('data', reader.data);
      message.on('end', () => {
        if (!request.writableFinished) this.#socket.destroy();
        reader.end();
      });
      const refusal = transferEncodingError(message);
      if (refusal !== undefined) reader.fail(refusal);
      else
        reader.start({
          status: message.statusCode ?? 0,
          reason: message.statusMessage,
          headers: message.headers,
        });
    });
    // With a string, Node.js would encode the headers as UTF-8 a second time.
    request.end(typeof body === 'string' ? Buffer.from(body) : body);
    return reader.result;
  }

  #failure(error: NodeJS.ErrnoException, method: string): Error {
    // Node.js reports an orderly close as a reset too, but without a system call.
    const cause =
      error.code === 'ECONNRESET' && error.syscall === undefined ? new ConnectionClosedError() : error;
    return this.#isReused && this.#head === undefined && method === 'GET' ? new RetryableError(cause) : cause;
  }

  retire(): void {
    if (this.#isBusy) this.#socket.once('free', () => this.#socket.destroy());
    else this.#socket.destroy();
  }

  destroy(reason: Error): void {
    this.#socket.destroy(reason);
  }
}

function announcedIdleMs({ headers }: IncomingMessage): number {
  const seconds = /^timeout=(\d+)/.exec(String(headers['keep-alive'] ?? ''))?.[1];
  return seconds === undefined ? Number.POSITIVE_INFINITY : Number(seconds) * 1000;
}

type Headers = ExchangeOptions['headers'];

const canonical = new WeakMap<Headers, Headers>();

/** Names as Go writes them (`Accept-Encoding`): embedded servers often compare them case-sensitively. */
function canonicalHeaders(headers: Headers): Headers {
  let found = canonical.get(headers);
  if (found === undefined) {
    const capitalize = (name: string): string =>
      name.replace(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
    found = Object.fromEntries(Object.entries(headers).map(([name, value]) => [capitalize(name), value]));
    canonical.set(headers, found);
  }
  return found;
}
