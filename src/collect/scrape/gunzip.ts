/**
 * Decompresses bodies one at a time with one inflater and one buffer. Node's `gunzipSync` allocates both for each
 * call, which costs more than the decompression.
 */
import { constants, crc32, createInflateRaw, type InflateRaw } from 'node:zlib';

const headBytes = 10;
const tailBytes = 8;
/** The magic number, and the one method that there is. */
const headStart = 0x08_8b_1f;
/** Memory for a larger result is not kept. */
const keptBytesMax = 1024 * 1024;

/**
 * The native handle behind Node's zlib streams, which npm uses too. There is no public synchronous way to reuse an
 * inflater.
 */
interface Inflater {
  onerror: () => void;
  writeSync(
    flush: number,
    from: Uint8Array,
    fromAt: number,
    fromBytes: number,
    to: Uint8Array,
    toAt: number,
    toBytes: number,
  ): void;
  reset(): void;
}

interface InflaterStream extends InflateRaw {
  readonly _handle?: Inflater;
  /** After a write: the unused bytes of the output and of the input. */
  readonly _writeState?: Uint32Array;
}

export class Gunzip {
  #stream: InflaterStream | undefined;
  #hasFailed = false;
  #memory: Uint8Array | undefined;

  /**
   * Returns the decompressed body, which must be given back. Undefined if it exceeds `bytesMax` or is not one
   * complete, plain gzip member; the caller then uses the general decoder.
   */
  unpack(body: Uint8Array, bytesMax: number): Uint8Array | undefined {
    const dataBytes = body.length - headBytes - tailBytes;
    if (dataBytes <= 0) return undefined;
    const view = new DataView(body.buffer, body.byteOffset, body.byteLength);
    const length = view.getUint32(body.length - 4, true);
    // Behind the method stand flags, of which any says that the head is longer.
    if (view.getUint32(0, true) !== headStart || length > bytesMax) return undefined;
    this.#stream ??= createInflateRaw();
    const { _handle: inflater, _writeState: left } = this.#stream;
    if (inflater === undefined || left === undefined) return undefined;
    const memory = this.#take(length + 1);
    inflater.onerror = this.#onError;
    inflater.writeSync(constants.Z_FINISH, body, headBytes, dataBytes, memory, 0, length + 1);
    const result = memory.subarray(0, length);
    const isWhole = !this.#hasFailed && left[0] === 1 && left[1] === 0;
    if (isWhole && crc32(result) === view.getUint32(body.length - tailBytes, true)) {
      inflater.reset();
      return result;
    }
    this.giveBack(result);
    this.#hasFailed = false;
    this.#stream = undefined;
    return undefined;
  }

  /** The result must not be read afterwards. */
  giveBack({ buffer }: Uint8Array): void {
    if (this.#memory === undefined && buffer.byteLength <= keptBytesMax)
      this.#memory = new Uint8Array(buffer);
    else (buffer as ArrayBuffer).transfer(0);
  }

  readonly #onError = (): void => {
    this.#hasFailed = true;
  };

  #take(bytes: number): Uint8Array {
    const memory = this.#memory;
    this.#memory = undefined;
    if (memory !== undefined && memory.length >= bytes) return memory;
    return Buffer.allocUnsafeSlow(2 ** Math.ceil(Math.log2(bytes)));
  }
}
