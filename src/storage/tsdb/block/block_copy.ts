/**
 * Copies a block to another replica of the shard: its pages and index unchanged, so that no sample is decoded. The
 * receiver stores it under a key of its own. docs/formats/block-index.md has the layout.
 */
import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import { entriesOf, type KeyOperation, type StoreEngine } from '../engine.ts';
import type { Block } from './block.ts';
import {
  type BlockHeader,
  type ChunkSection,
  decodeHeader,
  encodeHeader,
  headerPut,
} from './block_header.ts';
import { frameChunk, openChunk, Section } from './chunk_frame.ts';
import { damaged } from './errors.ts';
import { blockKey, blockKeyRange, KeyKind, parseBlockKey, timesPagesFrom } from './keys.ts';

/** Of a piece, but for its last page. */
const pieceBytesMax = 256 * 1024;

export interface BlockCopy {
  /** Identifies the block's contents on any node. */
  readonly head: Uint8Array;
  readonly samples: number;
  /** The number of the last deletion that was applied to these samples. Default 0. */
  readonly lastDeletion?: number;
  /**
   * All of it, in this order; to be read before the next block is asked for. Throws BlockError (`window_damaged`,
   * `window_unreadable`).
   */
  pieces(): AsyncIterable<Uint8Array>;
}

/** The block must be held by the caller until its pieces are read. */
export async function copyOfBlock(block: Block, engine: StoreEngine): Promise<BlockCopy> {
  const { header } = block;
  const head = headOf(header, await checksumOf(block, engine));
  return { head, samples: header.samples, pieces: () => piecesOf(block, engine) };
}

/** Whether the head is that of the block. Throws as `checksumOf` does. */
export async function isHeadOf(head: Uint8Array, block: Block, engine: StoreEngine): Promise<boolean> {
  const { checksum } = readHead(head);
  const isAlike = Buffer.compare(headOf(block.header, checksum), head) === 0;
  return isAlike && (await checksumOf(block, engine)) === checksum;
}

/** Reads the header, the index and all pages from the disk. Throws BlockError, and what the engine throws. */
export async function verifyBlock(
  block: Block,
  engine: StoreEngine,
  pause: () => Promise<void>,
): Promise<void> {
  const { header, source } = block;
  const key = blockKey(source.shard, KeyKind.Index, header, 0);
  openChunk(key, Section.Header, await engine.get(key));
  let missing = Object.values(header.sections).reduce((sum, { firstItems }) => sum + firstItems.length, 0);
  for await (const _ of indexOf(block, engine)) missing--;
  if (missing > 0) throw damaged(source.name('the index'), `${missing} chunks are missing`);
  await block.verifyPages(pause);
}

/** Old blocks are read for it. Throws BlockError (`window_damaged`, `window_unreadable`). */
async function checksumOf(block: Block, engine: StoreEngine): Promise<number> {
  let sum = block.header.checksum;
  if (sum === 0) for await (const { bytes } of indexOf(block, engine)) sum = crc32(bytes, sum);
  return sum;
}

/** Leaves out the block's local sequence. */
function headOf(header: BlockHeader, checksum: number): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.varint(header.startMs / 1000);
  writer.raw(encodeHeader({ ...header, checksum, sequence: 0 }));
  return writer.finish();
}

/** Throws BlockError (`window_damaged`). */
export function readHead(head: Uint8Array): BlockHeader {
  try {
    const reader = new ByteReader(head);
    const startMs = reader.varint() * 1000;
    return decodeHeader(startMs, 0, reader.raw(reader.remaining));
  } catch (cause) {
    if (!(cause instanceof ByteFormatError)) throw cause;
    throw damaged('the header of a copied block', 'it can not be read', cause);
  }
}

async function* piecesOf(block: Block, engine: StoreEngine): AsyncGenerator<Uint8Array> {
  const { header, source } = block;
  const pages = await block.index.pages();
  const pieces = new PieceWriter();
  for await (const [key, value] of entriesOf(engine, blockKeyRange(source.shard, KeyKind.Page, header))) {
    const { number = 0 } = parseBlockKey(key) ?? {};
    if (number < timesPagesFrom && crc32(value) !== pages[number]?.crc)
      throw damaged(source.name(`page ${number}`), 'it is not the one that was written');
    yield* pieces.add(KeyKind.Page, number, 0, value);
  }
  for await (const { number, section, bytes } of indexOf(block, engine))
    yield* pieces.add(KeyKind.Index, number, section, bytes);
  yield* pieces.rest();
}

/** Its chunks, but for the header. */
async function* indexOf(
  { header, source }: Block,
  engine: StoreEngine,
): AsyncGenerator<Omit<PieceItem, 'kind'>> {
  const { to } = blockKeyRange(source.shard, KeyKind.Index, header);
  const from = blockKey(source.shard, KeyKind.Index, header, 1);
  for await (const [key, value] of entriesOf(engine, { from, to })) {
    const section = value[1] as ChunkSection;
    const { number = 0 } = parseBlockKey(key) ?? {};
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
export class BlockIntake {
  /** As it is to be here. */
  readonly header: BlockHeader;
  readonly #shard: number;
  readonly #engine: StoreEngine;
  /** Adds the block to the others; throws when that can't be any more. */
  readonly #add: (header: KeyOperation) => Promise<void>;
  #nextPiece = 0;
  #pageBytes = 0;
  #indexBytes = 0;

  constructor(
    shard: number,
    header: BlockHeader,
    engine: StoreEngine,
    add: (header: KeyOperation) => Promise<void>,
  ) {
    this.#shard = shard;
    this.header = header;
    this.#engine = engine;
    this.#add = add;
  }

  /** One that came already is left out. Throws BlockError (`window_damaged`), and what the engine throws. */
  async put(piece: Uint8Array): Promise<void> {
    const operations: KeyOperation[] = [];
    let [pageBytes, indexBytes] = [0, 0];
    for (const { kind, number, section, bytes } of this.#read(piece)) {
      const isIndex = kind === KeyKind.Index;
      const key = blockKey(this.#shard, isIndex ? KeyKind.Index : KeyKind.Page, this.header, number);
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
   * From now on the block is one of the shard's, also after a crash. Throws BlockError (`window_damaged`) when it is
   * not whole.
   */
  async end(): Promise<void> {
    const { header } = this;
    const isWhole = this.#pageBytes === header.pageBytes && this.#indexBytes === header.indexBytes;
    if (!isWhole) throw damaged(`a copied block at ${header.startMs} ms`, 'some of it is missing');
    await this.#add(headerPut(this.#shard, header));
  }

  /** Deletes the pieces received so far. */
  async abandon(): Promise<void> {
    await this.#engine.clear(blockKeyRange(this.#shard, KeyKind.Page, this.header));
    await this.#engine.clear(blockKeyRange(this.#shard, KeyKind.Index, this.header));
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
