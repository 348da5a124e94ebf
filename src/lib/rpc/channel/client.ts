/**
 * The requesting end of the channel. It enforces deadlines, passes cancellation on, detects a silent peer and closes
 * its pipe when idle. One timer serves all pending requests, and an idle client sends nothing.
 */
import { promisify } from 'node:util';
import { zstdDecompress } from 'node:zlib';
import { type Clock, CodedError, type Timer } from '../../base/index.ts';
import { TransportError, transportErrorCodes } from '../errors.ts';
import { chunkBytes, Framer } from './framer.ts';
import { LinkSpeed } from './link_speed.ts';
import { type ChannelRequest, decodeFailure, encodeHeader, messageTypes } from './messages.ts';
import { closedError, type Pipe } from './pipe.ts';

/** Silence is counted in ticks, so that a pause of this thread does not count against the peer. */
const tickMs = 250;
/** Fails replaceable requests. Long enough for a garbage collection. */
const silentNodeTicks = 4;
/** Closes the pipe. */
const silentPipeTicks = 40;
/** Longer than common scrape and evaluation intervals. */
export const idleMs = 300_000;
const unacknowledgedBytesMax = 64 << 20;

export interface ClientOptions {
  /** Names the other end in errors. */
  readonly peer: string;
  readonly clock: Clock;
  /** The other end is in this process, so its pipe reports its end and needs no compression. */
  readonly isLocal?: boolean;
  /** Resolves if the peer's node responds. This tells a worker that is busy from a node that hangs. */
  readonly pingNode?: () => Promise<unknown>;
  /** Called once, when the pipe has closed. */
  readonly onClose?: () => void;
}

interface Pending {
  readonly deadlineMs: number;
  readonly startMs: number;
  readonly isReplaceable: boolean;
  readonly signal: AbortSignal | undefined;
  readonly onAbort: () => void;
  readonly onLargeResponse: ChannelRequest['onLargeResponse'];
  readonly resolve: (parts: Uint8Array[] | Promise<Uint8Array[]>) => void;
  readonly reject: (error: unknown) => void;
}

export class ChannelClient {
  readonly #options: ClientOptions;
  readonly #framer: Framer;
  readonly #speed: LinkSpeed;
  readonly #pending = new Map<number, Pending>();
  #lastId = 0;
  #tick: Timer | undefined;
  #idle: Timer | undefined;
  #idleMs = idleMs;
  /** Ticks with pending requests since the last packet, and since the last sign of life from the node. */
  #pipeSilence = 0;
  #nodeSilence = 0;
  #closed: CodedError | undefined;

  constructor(pipe: Pipe, options: ClientOptions) {
    this.#options = options;
    this.#speed = new LinkSpeed(options.clock);
    this.#framer = new Framer(pipe, {
      onMessage: (type, id, parts) => this.#onMessage(type, id, parts),
      onPacket: () => {
        this.#pipeSilence = 0;
        this.#nodeSilence = 0;
      },
      onChunked: (id, bytes) => this.#onChunked(id, bytes),
      onClose: (error) => this.#onClose(error),
    });
    this.#closeIfIdle();
  }

  /**
   * Copies the payload before it returns. Rejects with the signal's reason, or with a CodedError: the handler's, or the
   * transport's, after which the request may still have been executed. The deadline may be up to a tick late.
   */
  request(request: ChannelRequest, signal?: AbortSignal): Promise<Uint8Array[]> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#closed !== undefined) throw this.#closed;
      if (this.#framer.unacknowledgedBytes > unacknowledgedBytesMax)
        throw closedError(`${this.#options.peer} has too many requests that it has not read yet`);
      const { clock } = this.#options;
      const { deadlineMs, isUrgent = false, isReplaceable = false, onLargeResponse } = request;
      const id = ++this.#lastId;
      const parts = [encodeHeader(request, this.#speed.isSlow), request.payload];
      this.#framer.sendCopy(messageTypes.request, id, parts, isUrgent);
      const onAbort = (): void => this.#cancel(id, signal?.reason);
      signal?.addEventListener('abort', onAbort, { once: true });
      const startMs = clock.monotonicMs();
      this.#pending.set(id, {
        deadlineMs,
        startMs,
        isReplaceable,
        signal,
        onAbort,
        onLargeResponse,
        resolve,
        reject,
      });
      this.#tick ??= clock.after(tickMs, () => this.#onTick());
    });
  }

  /** The age of the oldest pending request, and the bytes that the pipe has carried. */
  get traffic(): { readonly waitingMs: number; readonly bytes: number } {
    const nowMs = this.#options.clock.monotonicMs();
    const [oldest] = this.#pending.values();
    return { waitingMs: nowMs - (oldest?.startMs ?? nowMs), bytes: this.#framer.carriedBytes };
  }

  /** Closes the pipe once no request is pending. */
  retire(): void {
    this.#idleMs = 0;
    this.#closeIfIdle();
  }

  close(error: CodedError): void {
    this.#framer.close(error);
  }

  #take(id: number): Pending | undefined {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    pending?.signal?.removeEventListener('abort', pending.onAbort);
    return pending;
  }

  #cancel(id: number, error: unknown): void {
    this.#take(id)?.reject(error);
    this.#framer.discard(id);
    this.#framer.send(messageTypes.cancel, id);
  }

  /** A response that is refused here takes no more memory than the chunks that are already on their way. */
  #onChunked(id: number, bytes: number): ((bytes: number) => void) | undefined {
    try {
      this.#pending.get(id)?.onLargeResponse?.(bytes);
    } catch (error) {
      this.#cancel(id, error);
    }
    return this.#options.isLocal ? undefined : this.#speed.measure();
  }

  #onMessage(type: number, id: number, parts: Uint8Array[]): void {
    if (type === messageTypes.response) this.#take(id)?.resolve(parts);
    else if (type === messageTypes.compressedResponse)
      this.#take(id)?.resolve(Promise.all(parts.map(decompress)));
    else if (type === messageTypes.failure) this.#take(id)?.reject(decodeFailure(parts));
    else if (type !== messageTypes.pong) throw new Error(`unexpected message type ${type}`);
  }

  #onTick(): void {
    const { clock, peer, isLocal = false } = this.#options;
    this.#tick = undefined;
    const nowMs = clock.monotonicMs();
    let hasReplaceable = false;
    if (this.#pending.size > 0 && !isLocal) {
      this.#pipeSilence++;
      this.#nodeSilence++;
    }
    for (const [id, { startMs, deadlineMs, isReplaceable }] of this.#pending) {
      const silentMs = Math.min(this.#nodeSilence * tickMs, nowMs - startMs);
      if (nowMs - startMs >= deadlineMs) {
        const text = `no response from ${peer} within ${deadlineMs} ms`;
        this.#cancel(id, new TransportError(transportErrorCodes.deadline, text));
      } else if (isReplaceable && silentMs >= silentNodeTicks * tickMs)
        this.#cancel(id, new CodedError('peer_silent', `no heartbeat from ${peer} for ${silentMs} ms`));
      else hasReplaceable ||= isReplaceable;
    }
    if (this.#pipeSilence >= silentPipeTicks)
      this.close(closedError(`${peer} was silent for ${silentPipeTicks * tickMs} ms`));
    else if (this.#pending.size === 0) this.#closeIfIdle();
    else {
      if (!isLocal) this.#ping(hasReplaceable);
      this.#tick = clock.after(tickMs, () => this.#onTick());
    }
  }

  #ping(hasReplaceable: boolean): void {
    if (hasReplaceable || this.#pipeSilence % silentNodeTicks === 0) this.#framer.send(messageTypes.ping, 0);
    if (!hasReplaceable) return;
    const onResponse = (): void => {
      this.#nodeSilence = 0;
    };
    this.#options.pingNode?.().then(onResponse, () => undefined);
  }

  #closeIfIdle(): void {
    if (this.#closed !== undefined || this.#tick !== undefined) return;
    this.#idle?.cancel();
    this.#idle = this.#options.clock.after(this.#idleMs, () => {
      // Otherwise the last tick starts this timer again.
      if (this.#tick === undefined) this.close(closedError('the stream was idle'));
    });
  }

  #onClose(error: CodedError): void {
    this.#closed = error;
    this.#tick?.cancel();
    this.#idle?.cancel();
    for (const id of this.#pending.keys()) this.#take(id)?.reject(error);
    this.#options.onClose?.();
  }
}

async function decompress(part: Uint8Array): Promise<Uint8Array> {
  return new Uint8Array(await promisify(zstdDecompress)(part, { chunkSize: chunkBytes }));
}

/** Clients by key. Each is opened on first use and forgotten when it closes. */
export class ChannelClients {
  readonly #clients = new Map<string, ChannelClient>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The key names the other end in errors. */
  get(key: string, open: () => Pipe): ChannelClient {
    let client = this.#clients.get(key);
    if (client === undefined) {
      const onClose = (): boolean => this.#clients.delete(key);
      client = new ChannelClient(open(), { peer: key, clock: this.#clock, onClose });
      this.#clients.set(key, client);
    }
    return client;
  }

  close(error: CodedError): void {
    for (const client of this.#clients.values()) client.close(error);
  }
}
