/**
 * A line between two workers of different nodes: one gRPC call that lasts, on which both sides ask and answer. What one turn of
 * the event loop brings for the other side, questions and answers, leaves as one packet: a packet costs as much as some thousand samples.
 *
 * ```
 * frame:  0 answer | id varint | payload block
 *         1 failed | id varint | code text | message text
 *         2 + kind | id varint | payload block
 * ```
 */
import type { Duplex } from 'node:stream';
import { ByteReader, type Clock, CodedError, errorText, type Timer } from '../../base/index.ts';
import { TransportError, transportErrorCodes } from '../errors.ts';
import { PacketReader, PacketWriter } from './packets.ts';

const responseType = 0;
const failureType = 1;
const askTypes = 2;
/** How long an answer may take. */
const responseMs = 5_000;
const lookMs = 500;
/** Asked, and not answered. */
const openBytesMax = 64 << 20;

/** Answers what the other side asks. */
export type Serve = (kind: number, payload: Uint8Array) => Promise<Uint8Array>;

interface Waiting {
  readonly sinceMs: number;
  readonly bytes: number;
  readonly resolve: (payload: Uint8Array) => void;
  readonly reject: (error: Error) => void;
}

export interface WorkerStreamDeps {
  /** Whom it leads to, for errors. */
  readonly peer: string;
  readonly clock: Clock;
  readonly serve: Serve;
  /** Called once. */
  readonly onEnd: (reason: string) => void;
}

export class WorkerStream {
  readonly #stream: Duplex;
  readonly #deps: WorkerStreamDeps;
  readonly #out = new PacketWriter();
  readonly #in = new PacketReader();
  /** By id, the oldest first. */
  readonly #waiting = new Map<number, Waiting>();
  #openBytes = 0;
  #lastId = 0;
  #isFlushing = false;
  #isOver = false;
  #heardMs: number;
  #timer: Timer | undefined;

  constructor(stream: Duplex, deps: WorkerStreamDeps) {
    this.#stream = stream;
    this.#deps = deps;
    this.#heardMs = deps.clock.monotonicMs();
    stream.on('data', (piece: Buffer) => this.#take(piece));
    stream.on('error', (error: unknown) => this.end(errorText(error)));
    stream.on('close', () => this.end('the connection is closed'));
  }

  /**
   * Copies the payload at once. Resolves with the answer. Rejects with TransportError when there may have been none, else as the
   * other side did.
   */
  ask(kind: number, payload: Uint8Array): Promise<Uint8Array> {
    if (this.#isOver || this.#openBytes > openBytesMax) {
      const reason = this.#isOver ? 'the stream is closed' : 'too many pending requests';
      return Promise.reject(this.#failure(transportErrorCodes.unavailable, reason));
    }
    const id = ++this.#lastId;
    const { frames } = this.#out;
    frames.u8(askTypes + kind);
    frames.varint(id);
    frames.block(payload);
    this.#armFlush();
    return new Promise((resolve, reject) => {
      const bytes = payload.length;
      this.#openBytes += bytes;
      this.#waiting.set(id, { sinceMs: this.#deps.clock.monotonicMs(), bytes, resolve, reject });
      this.#timer ??= this.#deps.clock.after(lookMs, () => this.#look());
    });
  }

  /** All that wait are told that they may have been heard or not. */
  end(reason: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    this.#stream.destroy();
    const error = this.#failure(transportErrorCodes.unavailable, reason);
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
    this.#deps.onEnd(reason);
  }

  #failure(code: string, reason: string): TransportError {
    return new TransportError(code, `worker stream to ${this.#deps.peer}: ${reason}`);
  }

  /** Who has said nothing since the oldest question was asked is not there. */
  #look(): void {
    this.#timer = undefined;
    const nowMs = this.#deps.clock.monotonicMs();
    for (const [id, { sinceMs, reject }] of this.#waiting) {
      if (nowMs - sinceMs < responseMs) break;
      if (this.#heardMs <= sinceMs) {
        this.end(`silent for ${responseMs} ms`);
        return;
      }
      this.#done(id);
      reject(this.#failure(transportErrorCodes.deadline, `no answer within ${responseMs} ms`));
    }
    if (this.#waiting.size > 0) this.#timer = this.#deps.clock.after(lookMs, () => this.#look());
  }

  #done(id: number): Waiting | undefined {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return undefined;
    this.#waiting.delete(id);
    this.#openBytes -= waiting.bytes;
    return waiting;
  }

  #armFlush(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    setImmediate(() => {
      this.#isFlushing = false;
      if (!this.#isOver) this.#stream.write(this.#out.take());
    });
  }

  #take(piece: Buffer): void {
    this.#heardMs = this.#deps.clock.monotonicMs();
    try {
      for (const frames of this.#in.take(piece)) this.#read(new ByteReader(frames));
    } catch (error) {
      this.end(`invalid message: ${errorText(error)}`);
    }
  }

  #read(reader: ByteReader): void {
    while (reader.remaining > 0) {
      const type = reader.u8();
      const id = reader.varint();
      if (type === responseType) {
        const payload = reader.block();
        this.#done(id)?.resolve(payload);
      } else if (type === failureType) {
        const [code, message] = [reader.text(), reader.text()];
        this.#done(id)?.reject(new CodedError(code, message));
      } else this.#serve(type - askTypes, id, reader.block());
    }
  }

  #serve(kind: number, id: number, payload: Uint8Array): void {
    this.#deps.serve(kind, payload).then(
      (response) => {
        const { frames } = this.#out;
        frames.u8(responseType);
        frames.varint(id);
        frames.block(response);
        this.#armFlush();
      },
      (error: unknown) => {
        const { frames } = this.#out;
        frames.u8(failureType);
        frames.varint(id);
        frames.text(error instanceof CodedError ? error.code : transportErrorCodes.failed);
        frames.text(errorText(error));
        this.#armFlush();
      },
    );
  }
}
