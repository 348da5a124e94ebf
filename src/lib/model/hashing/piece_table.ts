/**
 * A table from byte strings to dense ids, as ByteTable, for long keys that repeat each other's parts: the series of an
 * exposition or a remote write, which have most labels in common with others. Each piece of them is kept once, and a key is the numbers of
 * its pieces: a tenth of the memory, while comparing costs the same.
 */
import { ByteReader, ByteWriter } from '../../base/index.ts';
import { ByteTable } from './byte_table.ts';

/** The end of the piece at `start`, in `(start, end]`. Any rule is correct that depends on the key alone. */
export type PieceEnd = (body: Uint8Array, start: number, end: number) => number;

const brace = 0x7b;
const comma = 0x2c;
/** Shorter pieces are not worth a number. */
const pieceBytesMin = 8;

/** Calls are synchronous, so all tables of a thread share it. */
const numbers = new ByteWriter(64);

export class PieceTable {
  readonly #seed: number;
  readonly #pieceEnd: PieceEnd;
  readonly #pieces: ByteTable;
  /** By the numbers of their pieces, as varints. */
  readonly #keys: ByteTable;

  /** `seed`: see ByteTable. */
  constructor(seed: number, pieceEnd: PieceEnd = textLabelEnd) {
    this.#pieceEnd = pieceEnd;
    this.#seed = seed;
    this.#pieces = new ByteTable(seed);
    this.#keys = new ByteTable(seed);
  }

  get size(): number {
    return this.#keys.size;
  }

  get heldBytes(): number {
    return this.#pieces.heldBytes + this.#keys.heldBytes;
  }

  /** See ByteTable. */
  rest(): void {
    this.#pieces.rest();
    this.#keys.rest();
  }

  /** The id of the key `body[start, end)`, or -1. */
  find(body: Uint8Array, start: number, end: number): number {
    numbers.reset();
    for (let at = start; at < end;) {
      const to = this.#pieceEnd(body, at, end);
      const piece = this.#pieces.find(body, at, to);
      if (piece < 0) return -1;
      numbers.varint(piece);
      at = to;
    }
    return this.#keys.find(numbers.bytes, 0, numbers.length);
  }

  /** Adds a key that is not there; its id is the former size. */
  add(body: Uint8Array, start: number, end: number): number {
    numbers.reset();
    for (let at = start; at < end;) {
      const to = this.#pieceEnd(body, at, end);
      const known = this.#pieces.find(body, at, to);
      numbers.varint(known < 0 ? this.#pieces.add(body, at, to) : known);
      at = to;
    }
    return this.#keys.add(numbers.bytes, 0, numbers.length);
  }

  /** Where key `id` ends in `body` if it stands at `at`, otherwise -1. */
  matchEndIn(id: number, body: DataView, at: number, bodyLength: number = body.byteLength): number {
    const keys = this.#keys;
    const pieces = this.#pieces;
    const { bytes } = keys;
    const end = keys.startOf(id + 1);
    let to = at;
    for (let i = keys.startOf(id); i < end && to >= 0;) {
      let byte = bytes[i++] as number;
      let piece = byte & 0x7f;
      for (let shift = 7; byte >= 0x80; shift += 7) {
        byte = bytes[i++] as number;
        piece |= (byte & 0x7f) << shift;
      }
      to = pieces.matchEndIn(piece, body, to, bodyLength);
    }
    return to;
  }

  /** A table of those keys for which `keep` holds, in the same order, with new dense ids. */
  retain(keep: (id: number) => boolean): PieceTable {
    const kept = new PieceTable(this.#seed, this.#pieceEnd);
    const key = new ByteWriter();
    for (let id = 0; id < this.size; id++) {
      if (!keep(id)) continue;
      key.reset();
      this.#write(id, key);
      kept.add(key.bytes, 0, key.length);
    }
    return kept;
  }

  #write(id: number, into: ByteWriter): void {
    const numbers = new ByteReader(this.#keys.key(id));
    while (numbers.remaining > 0) into.raw(this.#pieces.key(numbers.varint()));
  }
}

/** Behind the first comma or brace from which on there is enough on both sides. */
function textLabelEnd(body: Uint8Array, start: number, end: number): number {
  const last = end - pieceBytesMin;
  for (let at = start + pieceBytesMin; at <= last; at++) {
    const before = body[at - 1];
    if (before === comma || before === brace) return at;
  }
  return end;
}
