/**
 * Copies a block to another replica of the shard: its pages and index unchanged, so that no sample is decoded. The
 * receiver stores it under a key of its own. docs/formats/window-index.md has the layout.
 */
import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader, ByteWriter } from '../../base/index.ts';
import { entriesOf, type KeyOperation, type StoreEngine } from '../engine.ts';
import { frameChunk, openChunk, Section } from './chunk_frame.ts';
import { damaged } from './errors.ts';
import { KeyKind, parseWindowKey, timesPagesFrom, windowKey, windowRange } from './keys.ts';
import type { SealedWindow } from './sealed_window.ts';
import { type ChunkSection, decodeHeader, encodeHeader, type WindowHeader } from './window_header.ts';

/** Of a piece, but for its last page. */
const pieceBytesMax = 256 * 1024;

export interface WindowCopy {
  /** Identifies the block's contents on any node. */
  readonly head: Uint8Array;
  readonly samples: number;
  /**
   * All of it, in this order; to be read before the next block is asked for. Throws WindowError (`window_damaged`,
   * `window_unreadable`).
   */
  pieces(): AsyncIterable<Uint8Array>;
}

/** The block must be held by the caller until its pieces are read. */
export async function copyOfWindow(window: SealedWindow, engine: StoreEngine): Promise<WindowCopy> {
  const { header } = window;
  const head = headOf(header, await checksumOf(window, engine));
  return { head, samples: header.samples, pieces: () => piecesOf(window, engine) };
}

/** Whether the head is that of the block. Throws as `checksumOf` does. */
export async function isHeadOf(
  head: Uint8Array,
  window: SealedWindow,
  engine: StoreEngine,
): Promise<boolean> {
  const { checksum } = readHead(head);
  const isAlike = Buffer.compare(headOf(window.header, checksum), head) === 0;
  return isAlike && (await checksumOf(window, engine)) === checksum;
}

/** Reads the header, the index and all pages from the disk. Throws WindowError, and what the engine throws. */
export async function verifyWindow(
  window: SealedWindow,
  engine: StoreEngine,
  pause: () => Promise<void>,
): Promise<void> {
  const { header, source } = window;
  const key = windowKey(source.shard, KeyKind.Index, header, 0);
  openChunk(key, Section.Header, await engine.get(key));
  let missing = Object.values(header.sections).reduce((sum, { firstItems }) => sum + firstItems.length, 0);
  for await (const _ of indexOf(window, engine)) missing--;
  if (missing > 0) throw damaged(source.name('the index'), `${missing} chunks are missing`);
  await window.verifyPages(pause);
}

/** Old blocks are read for it. Throws WindowError (`window_damaged`, `window_unreadable`). */
async function checksumOf(window: SealedWindow, engine: StoreEngine): Promise<number> {
  let sum = window.header.checksum;
  if (sum === 0) for await (const { bytes } of indexOf(window, engine)) sum = crc32(bytes, sum);
  return sum;
}

/** Leaves out the block's local sequence. */
function headOf(header: WindowHeader, checksum: number): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.varint(header.startMs / 1000);
  writer.raw(encodeHeader({ ...header, checksum, sequence: 0 }));
  return writer.finish();
}

/** Throws WindowError (`window_damaged`). */
export function readHead(head: Uint8Array): WindowHeader {
  try {
    const reader = new ByteReader(head);
    const startMs = reader.varint() * 1000;
    return decodeHeader(startMs, 0, reader.raw(reader.remaining));
  } catch (cause) {
    if (!(cause instanceof ByteFormatError)) throw cause;
    throw damaged('the header of a copied block', 'it can not be read', cause);
  }
}

async function* piecesOf(window: SealedWindow, engine: StoreEngine): AsyncGenerator<Uint8Array> {
  const { header, source } = window;
  const pages = await window.index.pages();
  const pieces = new PieceWriter();
  for await (const [key, value] of entriesOf(engine, windowRange(source.shard, KeyKind.Page, header))) {
    const { number = 0 } = parseWindowKey(key) ?? {};
    if (number < timesPagesFrom && crc32(value) !== pages[number]?.crc)
      throw damaged(source.name(`page ${number}`), 'it is not the one that was written');
    yield* pieces.add(KeyKind.Page, number, 0, value);
  }
  for await (const { number, section, bytes } of indexOf(window, engine))
    yield* pieces.add(KeyKind.Index, number, section, bytes);
  yield* pieces.rest();
}

/** Its chunks, but for the header. */
async function* indexOf(
  { header, source }: SealedWindow,
  engine: StoreEngine,
): AsyncGenerator<Omit<PieceItem, 'kind'>> {
  const { to } = windowRange(source.shard, KeyKind.Index, header);
  const from = windowKey(source.shard, KeyKind.Index, header, 1);
  for await (const [key, value] of entriesOf(engine, { from, to })) {
    const section = value[1] as ChunkSection;
    const { number = 0 } = parseWindowKey(key) ?? {};
    yield { number, section, bytes: openChunk(key, section, value) };
  }
}

class PieceWriter {
  #writer = new ByteWriter();
  #number = 0;
  #isEmpty = true;

  *add(kind: number, number: number, section: number, bytes: Uint8Array): Generator<Uint8Array> {
    if (this.#isEmpty) this.#writer.varint(this.#number++);
    this.#isEmpty = false;
    this.#writer.u8(kind);
    this.#writer.varint(number);
    this.#writer.u8(section);
    this.#writer.block(bytes);
    if (this.#writer.length >= pieceBytesMax) yield* this.rest();
  }

  *rest(): Generator<Uint8Array> {
    if (this.#isEmpty) return;
    const checksum = crc32(this.#writer.bytes.subarray(0, this.#writer.length));
    this.#writer.u32(checksum);
    yield this.#writer.finish();
    this.#writer = new ByteWriter();
    this.#isEmpty = true;
  }
}

/** Receives a copied block. It is unreadable until it has ended, and a crash leaves nothing of it. */
export class WindowIntake {
  /** As it is to be here. */
  readonly header: WindowHeader;
  readonly #shard: number;
  readonly #engine: StoreEngine;
  /** Adds the block to the others; throws when that can't be any more. */
  readonly #add: (header: KeyOperation) => Promise<void>;
  #nextPiece = 0;
  #pageBytes = 0;
  #indexBytes = 0;

  constructor(
    shard: number,
    header: WindowHeader,
    engine: StoreEngine,
    add: (header: KeyOperation) => Promise<void>,
  ) {
    this.#shard = shard;
    this.header = header;
    this.#engine = engine;
    this.#add = add;
  }

  /** One that came already is left out. Throws WindowError (`window_damaged`), and what the engine throws. */
  async put(piece: Uint8Array): Promise<void> {
    const operations: KeyOperation[] = [];
    let [pageBytes, indexBytes] = [0, 0];
    for (const { kind, number, section, bytes } of this.#read(piece)) {
      const isIndex = kind === KeyKind.Index;
      const key = windowKey(this.#shard, isIndex ? KeyKind.Index : KeyKind.Page, this.header, number);
      const value = isIndex ? frameChunk(key, section, bytes) : bytes;
      operations.push({ type: 'put', key, value });
      if (isIndex) indexBytes += value.length;
      else pageBytes += value.length;
    }
    if (operations.length === 0) return;
    await this.#engine.write(operations, false);
    this.#nextPiece++;
    this.#pageBytes += pageBytes;
    this.#indexBytes += indexBytes;
  }

  /**
   * From now on the block is one of the shard's, also after a crash. Throws WindowError (`window_damaged`) when it is
   * not whole.
   */
  async end(): Promise<void> {
    const { header } = this;
    const isWhole = this.#pageBytes === header.pageBytes && this.#indexBytes === header.indexBytes;
    if (!isWhole) throw damaged(`a copied block at ${header.startMs} ms`, 'some of it is missing');
    const key = windowKey(this.#shard, KeyKind.Index, header, 0);
    await this.#add({ type: 'put', key, value: frameChunk(key, Section.Header, encodeHeader(header)) });
  }

  /** Deletes the pieces received so far. */
  async abandon(): Promise<void> {
    await this.#engine.clear(windowRange(this.#shard, KeyKind.Page, this.header));
    await this.#engine.clear(windowRange(this.#shard, KeyKind.Index, this.header));
  }

  *#read(piece: Uint8Array): Generator<PieceItem> {
    const what = `a piece of a copied block at ${this.header.startMs} ms`;
    try {
      const content = piece.subarray(0, piece.length - 4);
      if (new ByteReader(piece.subarray(content.length)).u32() !== crc32(content))
        throw new ByteFormatError('checksum mismatch');
      const reader = new ByteReader(content);
      const number = reader.varint();
      if (number < this.#nextPiece) return;
      if (number > this.#nextPiece) throw new ByteFormatError(`${this.#nextPiece} has not come`);
      while (reader.remaining > 0) yield readItem(reader);
    } catch (cause) {
      if (!(cause instanceof ByteFormatError)) throw cause;
      throw damaged(what, cause.message, cause);
    }
  }
}

interface PieceItem {
  readonly kind: number;
  readonly number: number;
  readonly section: Section;
  readonly bytes: Uint8Array;
}

function readItem(reader: ByteReader): PieceItem {
  const [kind, number, section] = [reader.u8(), reader.varint(), reader.u8() as Section];
  if (kind !== KeyKind.Page && kind !== KeyKind.Index) throw new ByteFormatError(`kind ${kind} of item`);
  if (number > 0xffff_ffff) throw new ByteFormatError(`item ${number}`);
  if (section > Section.Pages) throw new ByteFormatError(`section ${section}`);
  return { kind, number, section, bytes: reader.block() };
}
