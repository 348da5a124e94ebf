/** The serving end of the channel. Requests run concurrently, and each is answered as soon as it is done. */
import { promisify } from 'node:util';
import { constants, zstdCompress } from 'node:zlib';
import { type Clock, CodedError, repeat, type Timer } from '../../base/index.ts';
import { idleMs } from './client.ts';
import { chunkBytes, Framer, sizeOf } from './framer.ts';
import { type ChannelRequest, decodeRequest, encodeFailure, messageTypes } from './messages.ts';
import { closedError, type Pipe } from './pipe.ts';

/** A smaller response arrives before it would be compressed. */
const compressedBytesMin = 32 << 10;

export interface RequestContext {
  /** Aborted when the client cancels the request, its deadline passes or the pipe closes. */
  readonly signal: AbortSignal;
  /** Sets the function that is called when the response has been sent or dropped. */
  readonly whenSent?: (callback: () => void) => void;
}

/**
 * Called in the order in which requests arrive. Unless it came in chunks, the payload may share the memory of a packet,
 * and its buffer must not be transferred. The responses must not change afterwards.
 */
export type Serve = (request: ChannelRequest, context: RequestContext) => Promise<readonly Uint8Array[]>;

export class ChannelServer {
  readonly #framer: Framer;
  readonly #serve: Serve;
  readonly #running = new Map<number, AbortController>();
  #orphanCheck: Timer | undefined;
  #hasHeard = false;

  constructor(pipe: Pipe, serve: Serve, clock: Clock, onClose?: () => void) {
    this.#serve = serve;
    this.#framer = new Framer(pipe, {
      onMessage: (type, id, parts) => this.#onMessage(type, id, parts),
      onPacket: () => {
        this.#hasHeard = true;
      },
      onClose: () => {
        this.#orphanCheck?.cancel();
        for (const id of this.#running.keys()) this.#cancel(id);
        onClose?.();
      },
    });
    // Clients close their idle pipes, but a machine that loses power does not.
    this.#orphanCheck = repeat(clock, 2 * idleMs, () => {
      if (!this.#hasHeard && this.#running.size === 0) this.close(closedError('the stream was idle'));
      this.#hasHeard = false;
    });
  }

  close(error: CodedError): void {
    this.#framer.close(error);
  }

  #onMessage(type: number, id: number, parts: Uint8Array[]): void {
    if (type === messageTypes.request) void this.#respond(id, decodeRequest(parts));
    else if (type === messageTypes.cancel) this.#cancel(id);
    else if (type === messageTypes.ping) this.#framer.send(messageTypes.pong, id);
    else throw new Error(`unexpected message type ${type}`);
  }

  #cancel(id: number): void {
    this.#running.get(id)?.abort(new CodedError('canceled', 'the request was cancelled'));
    this.#running.delete(id);
    this.#framer.discard(id);
  }

  async #respond(id: number, request: ReturnType<typeof decodeRequest>): Promise<void> {
    const abort = new AbortController();
    this.#running.set(id, abort);
    let type: number = messageTypes.response;
    let parts: readonly Uint8Array[];
    let onSent: (() => void) | undefined;
    const whenSent = (callback: () => void): void => {
      onSent = callback;
    };
    try {
      parts = await this.#serve(request, { signal: abort.signal, whenSent });
      if (request.wantsZstd && sizeOf(parts) >= compressedBytesMin) {
        type = messageTypes.compressedResponse;
        parts = await Promise.all(parts.map(compress));
      }
    } catch (error) {
      type = messageTypes.failure;
      parts = encodeFailure(error);
    }
    if (this.#running.delete(id)) this.#framer.send(type, id, parts);
    if (onSent !== undefined) this.#framer.whenGone(id, onSent);
  }
}

const compress = (part: Uint8Array): Promise<Uint8Array> =>
  promisify(zstdCompress)(part, {
    chunkSize: chunkBytes,
    params: { [constants.ZSTD_c_compressionLevel]: 1 },
  });
