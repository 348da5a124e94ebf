/** One request and its response, whatever the HTTP version. */
import type { InputBudget } from '../base/index.ts';

export const headerBytesMax: number = 1024 * 1024;
/** This much of an unwanted body is read, to keep the connection usable. */
const unwantedBytesMax = 128 * 1024;

export interface Reply {
  readonly status: number;
  /** The reason phrase, one character per byte. HTTP/2 has none. */
  readonly reason?: string | undefined;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

/** Takes ownership of a chunk of the body. Returns false to discard the rest. If it throws, the request fails. */
export type TakeChunk = (chunk: Uint8Array) => boolean;

export interface ExchangeOptions {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE';
  readonly origin: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array | undefined;
  readonly signal: AbortSignal;
  /** Called when the response headers arrive. Returns the consumer of the body, or undefined to discard it. */
  readonly receive: (response: Reply) => TakeChunk | undefined;
  /** Called before the request is written, with the server's address unless there is a proxy. If it throws, the request fails. */
  readonly onConnect?: ((address: string | undefined) => void) | undefined;
}

export interface Connection {
  /** Whether a request would be sent at once. */
  readonly isAvailable: boolean;
  /**
   * Resolves when the body has been consumed. Rejects with the connection's error, with what `receive` or the
   * consumer threw, or with the signal's reason.
   */
  exchange(url: URL, options: ExchangeOptions): Promise<Reply>;
  /** Closes the connection once the requests in progress have ended. */
  retire(): void;
  destroy(reason: Error): void;
}

/** The server closed the connection before the response was complete. */
export class ConnectionClosedError extends Error {
  readonly code = 'EOF';

  constructor() {
    super('EOF');
  }
}

/** The request can safely be sent again: the server refused it unread, or dropped a reused connection on a GET. */
export class RetryableError extends Error {
  constructor(cause: Error) {
    super(cause.message, { cause });
  }
}

/** The chunks of a body are joined into a copy, and that becomes text or objects. */
const laterCopies = 2;

/** Takes a body up to a size. With a budget, `take` throws InputLimitError. */
export class BodyBeginning {
  readonly #bytesMax: number;
  readonly #chunks: Uint8Array[] = [];
  readonly #budget: InputBudget | undefined;
  #length = 0;

  constructor(bytesMax: number, budget?: InputBudget) {
    this.#bytesMax = bytesMax;
    this.#budget = budget;
  }

  readonly take: TakeChunk = (chunk) => {
    this.#budget?.hold(chunk.length);
    this.#budget?.take(laterCopies * chunk.length);
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    return !this.isCut;
  };

  /** There was more. */
  get isCut(): boolean {
    return this.#length > this.#bytesMax;
  }

  get bytes(): Buffer {
    return Buffer.concat(this.#chunks, Math.min(this.#length, this.#bytesMax));
  }
}

/** Hands a response to the caller as it arrives, and settles once. */
export class ResponseReader {
  readonly #outcome = Promise.withResolvers<Reply>();
  readonly result: Promise<Reply> = this.#outcome.promise;
  isSettled = false;
  readonly #options: ExchangeOptions;
  readonly #cancel: () => void;
  #response: Reply = { status: 0, headers: {} };
  #take: TakeChunk | undefined;
  #unwantedBytes = 0;

  /** `cancel` stops the transfer. */
  constructor(options: ExchangeOptions, cancel: () => void) {
    this.#options = options;
    this.#cancel = cancel;
    if (options.signal.aborted) this.#abort();
    else options.signal.addEventListener('abort', this.#abort);
  }

  readonly #abort = (): void => this.fail(this.#options.signal.reason);

  start(response: Reply): void {
    if (this.isSettled) return;
    this.#response = response;
    try {
      this.#take = this.#options.receive(response);
    } catch (error) {
      this.fail(error);
    }
  }

  readonly data = (chunk: Uint8Array): void => {
    try {
      if (this.isSettled || this.#isMoreWanted(chunk)) return;
      this.end();
      this.#cancel();
    } catch (error) {
      this.fail(error);
    }
  };

  #isMoreWanted(chunk: Uint8Array): boolean {
    if (this.#take !== undefined) return this.#take(chunk);
    this.#unwantedBytes += chunk.length;
    return this.#unwantedBytes <= unwantedBytesMax;
  }

  end(): void {
    this.#settle();
    this.#outcome.resolve(this.#response);
  }

  fail(reason: unknown): void {
    if (this.isSettled) return;
    this.#settle();
    this.#outcome.reject(reason);
    this.#cancel();
  }

  #settle(): void {
    this.isSettled = true;
    this.#options.signal.removeEventListener('abort', this.#abort);
  }
}
