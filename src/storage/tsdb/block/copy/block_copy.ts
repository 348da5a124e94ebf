/**
 * Copies a block to another replica of the shard: its pages and index unchanged, so that no sample is decoded. The
 * receiver stores it under a generation and a sequence of its own. docs/formats/block-index.md has the layout.
 */
import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import { type Digests, readDigests, writeDigests } from '../../digest.ts';
import type { Block } from '../block.ts';
import { BlockError, blockErrorCodes, damaged } from '../errors.ts';
import { type BlockHeader, decodeHeader, encodeHeader } from '../format/block_header.ts';
import { KeyKind } from '../format/keys.ts';
import { frameBytes, Section } from '../index/chunk_frame.ts';
import type { BlockItem, BlockSink, WrittenBlock } from '../stored/contents.ts';
import { indexItems, itemsOf } from './block_items.ts';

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
  /** `head`, followed by the stored digests if there are any. They save the receiver from decoding the block. */
  headWithDigests?(): Promise<Uint8Array>;
}

/** The block must be held by the caller until its pieces are read. */
export async function copyOfBlock(block: Block): Promise<BlockCopy> {
  const { header } = block;
  const head = headOf(header, await checksumOf(block));
  return { head, samples: header.samples, pieces: () => piecesOf(block) };
}

/** Whether the head is that of the block. Throws as `checksumOf` does. */
export async function isHeadOf(head: Uint8Array, block: Block): Promise<boolean> {
  const foreign = readHead(head);
  const { checksum } = foreign;
  const isAlike = Buffer.compare(headOf(block.header, checksum), headOf(foreign, checksum)) === 0;
  return isAlike && (await checksumOf(block)) === checksum;
}

/** Copies a block within its store. Throws as `pieces` does, and what the sink throws. */
export async function copyInto(sink: BlockSink, block: Block, generation: number): Promise<WrittenBlock> {
  for await (const item of itemsOf(block)) {
    sink.add(item);
    await sink.drain();
  }
  return sink.finish({ ...block.header, generation, checksum: await checksumOf(block) });
}

/** Old blocks are read for it. Throws BlockError (`window_damaged`, `window_unreadable`). */
async function checksumOf(block: Block): Promise<number> {
  let sum = block.header.checksum;
  if (sum === 0) for await (const { bytes } of indexItems(block)) sum = crc32(bytes, sum);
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

export function withDigests(head: Uint8Array, digests: Digests | undefined): Uint8Array {
  if (digests === undefined) return head;
  const writer = new ByteWriter();
  writer.raw(head);
  writeDigests(writer, digests);
  writer.u32(crc32(writer.finish()));
  return writer.finish();
}

/** Undefined unless the bytes are this block's head with intact digests. */
function digestsIn(bytes: Uint8Array, header: BlockHeader): Digests | undefined {
  const head = headOf(header, header.checksum);
  const digests = bytes.subarray(head.length, -4);
  const isIntact =
    digests.length > 0 && new ByteReader(bytes.subarray(-4)).u32() === crc32(digests, crc32(head));
  return isIntact ? readDigests(new ByteReader(digests)) : undefined;
}

async function* piecesOf(block: Block): AsyncGenerator<Uint8Array> {
  const pieces = new PieceWriter();
  for await (const item of itemsOf(block)) yield* pieces.add(item);
  yield* pieces.rest();
}

class PieceWriter {
  readonly #writer = new ByteWriter();
  #number = 0;
  #isEmpty = true;

  *add({ kind, number, section, bytes }: BlockItem): Generator<Uint8Array> {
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
    this.#writer.reset();
    this.#isEmpty = true;
  }
}

/** Receives a copied block. It is unreadable until it has ended, and a crash leaves nothing of it. */
export class BlockIntake {
  /** As it is to be here. */
  readonly header: BlockHeader;
  readonly #sink: BlockSink;
  /** Adds the block to the others; throws when that can't be any more. */
  readonly #add: (block: WrittenBlock) => Promise<void>;
  #nextPiece = 0;
  #pageBytes = 0;
  #indexBytes = 0;
  #isOver = false;
  #last: Promise<unknown> = Promise.resolve();

  constructor(header: BlockHeader, sink: BlockSink, add: (block: WrittenBlock) => Promise<void>) {
    this.header = header;
    this.#sink = sink;
    this.#add = add;
  }

  /** One that came already is left out. Throws BlockError (`window_damaged`), and the disk's errors. */
  put(piece: Uint8Array): Promise<void> {
    return this.#inTurn(async () => {
      const items = this.#isOver ? [] : [...this.#read(piece)];
      if (items.length === 0) return;
      for (const item of items) {
        this.#sink.add(item);
        if (item.kind === KeyKind.Index) this.#indexBytes += frameBytes + item.bytes.length;
        else this.#pageBytes += item.bytes.length;
      }
      this.#nextPiece++;
      await this.#sink.drain();
    });
  }

  /**
   * From now on the block is one of the shard's, also after a crash. Throws BlockError (`window_damaged`) when it is
   * not whole.
   */
  async end(headWithDigests?: Uint8Array): Promise<void> {
    const { header } = this;
    const written = await this.#inTurn(() => {
      if (this.#isOver) throw mustBeSentAgain();
      const isWhole = this.#pageBytes === header.pageBytes && this.#indexBytes === header.indexBytes;
      if (!isWhole) throw damaged(`a copied block at ${header.startMs} ms`, 'some of it is missing');
      return this.#sink.finish(header);
    });
    await this.#add({ ...written, digests: headWithDigests && digestsIn(headWithDigests, header) });
    this.#isOver = true;
  }

  /** Deletes the pieces received so far, and ignores further ones. */
  abandon(): Promise<void> {
    this.#isOver = true;
    return this.#inTurn(() => this.#sink.abandon());
  }

  /** A sender that has timed out repeats its request while the first is still being written. */
  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#last.then(step);
    this.#last = result.catch(() => undefined);
    return result;
  }

  *#read(piece: Uint8Array): Generator<BlockItem> {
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

export const mustBeSentAgain = (): BlockError =>
  new BlockError(blockErrorCodes.unreadable, 'a copied block must be sent again');

function readItem(reader: ByteReader): BlockItem {
  const [kind, number, section] = [reader.u8(), reader.varint(), reader.u8() as Section];
  if (kind !== KeyKind.Page && kind !== KeyKind.Index) throw new ByteFormatError(`kind ${kind} of item`);
  if (number > 0xffff_ffff) throw new ByteFormatError(`item ${number}`);
  if (section > Section.Pages) throw new ByteFormatError(`section ${section}`);
  return { kind, number, section, bytes: reader.block() };
}
