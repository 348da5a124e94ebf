/**
 * An HTTP/1 connection, driven by Node's own client. Its lenient parser accepts what home-made exporters send and Go
 * reads: bare line feeds, folded headers, padded chunk sizes. That is safe here because responses are never forwarded.
 */
import type { Agent, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { ProxyServer } from './dialer.ts';
import {
  type Answer,
  type Connection,
  ConnectionClosedError,
  type ExchangeOptions,
  headerBytesMax,
  ResponseReader,
  RetryableError,
} from './exchange.ts';
import { HeadRepair } from './head_repair.ts';
import { isReadableAnyway, transferEncodingError } from './transfer_encoding.ts';

const http = process.getBuiltinModule('node:http');

export class Http1Connection implements Connection {
  readonly #socket: Socket;
  /** Holds this one socket. It closes it when it is idle, or shortly before the server has announced to do so. */
  readonly #agent: Agent;
  readonly #proxy: ProxyServer | undefined;
  #isBusy = false;
  #isReused = false;
  /** Set from the first byte of a response on. */
  #head: HeadRepair | undefined;

  /** `proxy` is given when the socket leads to a proxy that forwards the requests. */
  constructor(socket: Socket, idleMs: number, proxy: ProxyServer | undefined) {
    this.#socket = socket;
    this.#proxy = proxy;
    this.#agent = new http.Agent({ keepAlive: true, keepAliveMsecs: 15_000, timeout: idleMs });
    this.#agent.createConnection = () => socket;
    socket.on('free', () => {
      this.#isBusy = false;
      this.#isReused = true;
    });
    socket.on('data', (bytes: Buffer) => {
      // Bytes that nobody requested, such as a 408 before the server hangs up, must not become the next response.
      if (!this.#isBusy) socket.destroy();
      this.#head ??= new HeadRepair(true);
      this.#head.apply(bytes);
    });
  }

  get isAvailable(): boolean {
    return !this.#isBusy && this.#socket.writable;
  }

  exchange(url: URL, options: ExchangeOptions): Promise<Answer> {
    const { method, path, headers, body } = options;
    const request = http.request({
      agent: this.#agent,
      method,
      path: this.#proxy === undefined ? path : options.origin + path,
      headers: { Host: url.host, ...this.#proxy?.headers, ...canonicalHeaders(headers) },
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
      message.on('error', fail).on('data', reader.data);
      message.on('end', () => {
        if (!request.writableFinished) this.#socket.destroy();
        reader.end();
      });
      const refusal = transferEncodingError(message);
      if (refusal !== undefined && !isReadableAnyway(message)) reader.fail(refusal);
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
