/**
 * Packs messages into the packets of a pipe; docs/formats/channel.md has the bytes. The messages of one event-loop
 * turn leave as one packet, because a packet costs as much as a few thousand samples.
 *
 * Urgent and small messages are sent whole and in order. The others are cut into chunks and take turns, and only
 * while less than a window is unacknowledged, so an urgent message never waits behind more than that window.
 */
import {
  ByteReader,
  ByteWriter,
  type CodedError,
  errorText,
  freeBuffer,
  pooledCopy,
} from '../../base/index.ts';
import { ClusterFormatError } from '../errors.ts';
import type { Pipe } from './pipe.ts';

export const chunkBytes: number = 256 << 10;
export const windowBytes: number = 8 * chunkBytes;
/** A larger buffer is not kept for the next packet: a worker may have hundreds of pipes. */
const keptBytesMax = 128 << 10;

const frameTypes = { message: 0, begin: 1, chunk: 2, discard: 3, ack: 4 } as const;

export interface FramerEvents {
  /** The parts may share the memory of a packet. A throw closes the pipe. */
  onMessage(type: number, id: number, parts: Uint8Array[]): void;
  /** Called for every packet, before its messages. */
  onPacket(): void;
  /** A chunked message begins to arrive. The result is called with its size once it is complete. */
  onChunked?: ((id: number, bytes: number) => ((bytes: number) => void) | undefined) | undefined;
  /** Called once, whichever end closed the pipe. */
  onClose(error: CodedError): void;
}

/** A chunked message, and the position up to which it has been sent or received. */
class Chunked {
  readonly type: number;
  readonly parts: Uint8Array[];
  onComplete: ((bytes: number) => void) | undefined;
  /** Called when an outgoing message has been sent or dropped, so that its parts are no longer read. */
  onGone: (() => void) | undefined;
  #part = 0;
  #offset = 0;

  constructor(type: number, parts: Uint8Array[]) {
    this.type = type;
    this.parts = parts;
    this.#skipCompleteParts();
  }

  get isComplete(): boolean {
    return this.#part === this.parts.length;
  }

  /** The next bytes of the current part. A chunk never spans two parts. */
  next(bytesMax: number): Uint8Array {
    const chunk = this.parts[this.#part]?.subarray(this.#offset, this.#offset + bytesMax) ?? new Uint8Array();
    this.#offset += chunk.length;
    this.#skipCompleteParts();
    return chunk;
  }

  #skipCompleteParts(): void {
    for (; this.parts[this.#part]?.length === this.#offset; this.#offset = 0) this.#part++;
  }
}

export const sizeOf = (parts: readonly Uint8Array[]): number =>
  parts.reduce((sum, { length }) => sum + length, 0);

export class Framer {
  /** Received, or acknowledged by the other end. */
  carriedBytes = 0;
  readonly #pipe: Pipe;
  readonly #events: FramerEvents;
  /** By message ID, in the order of their next turn. */
  readonly #outgoing = new Map<number, Chunked>();
  readonly #incoming = new Map<number, Chunked>();
  #packet = new ByteWriter();
  #unacknowledgedBytes = 0;
  /** Received since the last acknowledgement. */
  #receivedBytes = 0;
  #isFlushDue = false;
  #isClosed = false;

  constructor(pipe: Pipe, events: FramerEvents) {
    this.#pipe = pipe;
    this.#events = events;
    pipe.listen(
      (packet) => this.#receive(packet),
      (error) => this.close(error),
    );
  }

  /** Sent, and not known to have reached the other end. */
  get unacknowledgedBytes(): number {
    return this.#unacknowledgedBytes;
  }

  /** Whether `send` copies a message at once. Otherwise its parts must not change until it is sent. */
  static sendsWhole(parts: readonly Uint8Array[], isUrgent: boolean): boolean {
    return isUrgent || sizeOf(parts) <= chunkBytes;
  }

  send(type: number, id: number, parts: readonly Uint8Array[] = [], isUrgent = false): void {
    if (this.#isClosed) return;
    const isWhole = Framer.sendsWhole(parts, isUrgent);
    const packet = this.#frame(isWhole ? frameTypes.message : frameTypes.begin, id);
    packet.u8(type);
    packet.varint(parts.length);
    for (const part of parts) {
      packet.varint(part.length);
      if (isWhole) packet.raw(part);
    }
    if (!isWhole) this.#outgoing.set(id, new Chunked(type, [...parts]));
    if (packet.length >= windowBytes) this.#sendPacket();
  }

  /** Like `send`, but the parts may change once it returns. */
  sendCopy(type: number, id: number, parts: readonly Uint8Array[], isUrgent: boolean): void {
    const stable = Framer.sendsWhole(parts, isUrgent) ? parts : parts.map((part) => new Uint8Array(part));
    this.send(type, id, stable, isUrgent);
    if (stable !== parts) this.whenGone(id, () => stable.forEach(freeBuffer));
  }

  /** Calls back once the parts of a message are not read any more, because it has been sent or dropped. */
  whenGone(id: number, callback: () => void): void {
    const chunked = this.#outgoing.get(id);
    if (chunked === undefined) callback();
    else chunked.onGone = callback;
  }

  /** Stops sending a chunked message. */
  discard(id: number): void {
    this.#outgoing.get(id)?.onGone?.();
    if (this.#outgoing.delete(id)) this.#frame(frameTypes.discard, id);
  }

  close(error: CodedError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const message of this.#outgoing.values()) message.onGone?.();
    this.#outgoing.clear();
    this.#incoming.clear();
    this.#pipe.close(error);
    this.#events.onClose(error);
  }

  #frame(frameType: number, id: number): ByteWriter {
    this.#scheduleFlush();
    this.#packet.u8(frameType);
    this.#packet.varint(id);
    return this.#packet;
  }

  #scheduleFlush(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => this.#flush());
  }

  #flush(): void {
    // A message that is put back comes up again in this loop.
    for (const [id, message] of this.#outgoing) {
      if (this.#unacknowledgedBytes >= windowBytes) break;
      this.#frame(frameTypes.chunk, id).block(message.next(chunkBytes));
      this.#outgoing.delete(id);
      if (message.isComplete) message.onGone?.();
      else this.#outgoing.set(id, message);
      if (this.#packet.length >= chunkBytes) this.#sendPacket();
    }
    this.#isFlushDue = false;
    if (this.#packet.length > 0) this.#sendPacket();
  }

  #sendPacket(): void {
    const { bytes, length } = this.#packet;
    const isKept = bytes.length <= keptBytesMax;
    const packet = isKept ? pooledCopy(this.#packet) : bytes.subarray(0, length);
    if (isKept) this.#packet.reset();
    else this.#packet = new ByteWriter();
    this.#unacknowledgedBytes += packet.length;
    this.#pipe.send(packet);
  }

  #receive(packet: Uint8Array): void {
    this.#events.onPacket();
    this.carriedBytes += packet.length;
    this.#receivedBytes += packet.length;
    if (this.#receivedBytes >= chunkBytes) {
      this.#frame(frameTypes.ack, this.#receivedBytes);
      this.#receivedBytes = 0;
    }
    try {
      const reader = new ByteReader(packet);
      while (reader.remaining > 0 && !this.#isClosed) this.#readFrame(reader);
    } catch (cause) {
      this.close(new ClusterFormatError(`invalid channel packet: ${errorText(cause)}`, { cause }));
    }
  }

  #readFrame(reader: ByteReader): void {
    const frameType = reader.u8();
    const id = reader.varint();
    if (frameType === frameTypes.message || frameType === frameTypes.begin) {
      const isWhole = frameType === frameTypes.message;
      const type = reader.u8();
      const parts: Uint8Array[] = [];
      for (let left = reader.varint(); left > 0; left--)
        parts.push(isWhole ? reader.block() : new Uint8Array(reader.varint()));
      if (isWhole) this.#events.onMessage(type, id, parts);
      else this.#begin(id, new Chunked(type, parts));
    } else if (frameType === frameTypes.chunk) this.#readChunk(id, reader.block());
    else if (frameType === frameTypes.discard) this.#incoming.delete(id);
    else if (frameType === frameTypes.ack) {
      this.carriedBytes += id;
      this.#unacknowledgedBytes -= id;
      if (this.#outgoing.size > 0) this.#scheduleFlush();
    } else throw new Error(`unknown frame type ${frameType}`);
  }

  #begin(id: number, message: Chunked): void {
    message.onComplete = this.#events.onChunked?.(id, sizeOf(message.parts));
    this.#incoming.set(id, message);
  }

  #readChunk(id: number, chunk: Uint8Array): void {
    const message = this.#incoming.get(id);
    if (message === undefined) throw new Error(`chunk of unknown message ${id}`);
    // Throws if the chunk is longer than the rest of its part.
    message.next(chunk.length).set(chunk);
    if (!message.isComplete) return;
    this.#incoming.delete(id);
    message.onComplete?.(sizeOf(message.parts));
    this.#events.onMessage(message.type, id, message.parts);
  }
}
