/**
 * What travels on a line, as gRPC has it: a message of `LinePacket` behind a byte for its compression and four for its length. Its
 * one field is written by hand, since it is only bytes.
 */
import { ByteWriter } from '../../base/index.ts';
import { ClusterFormatError } from '../errors.ts';
import { messageBytesMax } from '../limits.ts';

const prefixBytes = 5;
/** Field 1, length-delimited. */
const framesTag = 0x0a;
/** A varint may have leading zeros: so there is room for any length before it is known. */
const lengthBytes = 5;
const headBytes: number = prefixBytes + 1 + lengthBytes;
/** More memory than this is not kept for the next packet. */
const keptBytesMax = 1 << 20;

/** Gathers the frames of one packet. */
export class PacketWriter {
  #writer = new ByteWriter(1 << 14);

  constructor() {
    this.#writer.reserve(headBytes);
  }

  /** To append frames to. */
  get frames(): ByteWriter {
    return this.#writer;
  }

  /** The packet, and begins the next one. */
  take(): Buffer {
    const { buffer } = this.#writer.finish();
    const packet = Buffer.from(buffer);
    packet[0] = 0;
    packet.writeUInt32BE(packet.length - prefixBytes, 1);
    packet[prefixBytes] = framesTag;
    let rest = packet.length - headBytes;
    for (let i = 1; i <= lengthBytes; i++, rest = Math.floor(rest / 128)) {
      packet[prefixBytes + i] = (rest % 128) | (i < lengthBytes ? 128 : 0);
    }
    if (this.#writer.bytes.length > keptBytesMax) this.#writer = new ByteWriter(1 << 14);
    this.#writer.reset();
    this.#writer.reserve(headBytes);
    return packet;
  }
}

/** Puts packets together from the pieces in which they come. */
export class PacketReader {
  #pieces: Buffer[] = [];
  #bytes = 0;

  /** The frames of each packet that is complete now. Throws ClusterFormatError for what is no packet. */
  *take(piece: Buffer): Generator<Uint8Array> {
    this.#pieces.push(piece);
    this.#bytes += piece.length;
    while (this.#bytes >= prefixBytes) {
      let whole = this.#pieces[0] as Buffer;
      if (whole.length < prefixBytes) whole = this.#joined();
      const length = whole.readUInt32BE(1);
      if (whole[0] !== 0 || length > messageBytesMax) {
        throw new ClusterFormatError(`a packet of ${length} bytes, compressed: ${whole[0] !== 0}`);
      }
      if (this.#bytes < prefixBytes + length) return;
      if (whole.length < prefixBytes + length) whole = this.#joined();
      const rest = whole.subarray(prefixBytes + length);
      this.#pieces[0] = rest;
      if (rest.length === 0) this.#pieces.shift();
      this.#bytes -= prefixBytes + length;
      yield framesOf(whole.subarray(prefixBytes, prefixBytes + length));
    }
  }

  #joined(): Buffer {
    const whole = Buffer.concat(this.#pieces);
    this.#pieces = [whole];
    return whole;
  }
}

function framesOf(message: Buffer): Uint8Array {
  if (message.length === 0) return message;
  let length = 0;
  let at = 1;
  for (let scale = 1; at < message.length; scale *= 128) {
    const byte = message[at++] as number;
    length += (byte & 127) * scale;
    if (byte < 128) break;
  }
  if (message[0] !== framesTag || at + length !== message.length) {
    throw new ClusterFormatError('a packet that holds something else than frames');
  }
  return message.subarray(at);
}
