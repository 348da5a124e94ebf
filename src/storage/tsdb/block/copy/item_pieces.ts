/** A block as a sequence of its items. This serves blocks that are no local file, and backups. */
import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import type { Block } from '../block.ts';
import { damaged } from '../errors.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { KeyKind } from '../format/keys.ts';
import { frameBytes, Section } from '../index/chunk_frame.ts';
import type { BlockItem, BlockSink, WrittenBlock } from '../stored/contents.ts';
import type { Assembler } from './block_intake.ts';
import { itemsOf } from './block_items.ts';

/** A piece ends once it has this size, so its last page may exceed it. */
const pieceBytesMax = 256 * 1024;

export async function* piecesOf(block: Block): AsyncGenerator<Uint8Array> {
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

/** The pieces must come in order. */
export class ItemAssembler implements Assembler {
  readonly keepsPieces = true;
  readonly #header: BlockHeader;
  readonly #sink: BlockSink;
  #nextPiece = 0;
  #pageBytes = 0;
  #indexBytes = 0;

  constructor(header: BlockHeader, sink: BlockSink) {
    this.#header = header;
    this.#sink = sink;
  }

  async put(piece: Uint8Array): Promise<void> {
    const items = [...this.#read(piece)];
    if (items.length === 0) return;
    for (const item of items) {
      this.#sink.add(item);
      if (item.kind === KeyKind.Index) this.#indexBytes += frameBytes + item.bytes.length;
      else this.#pageBytes += item.bytes.length;
    }
    this.#nextPiece++;
    await this.#sink.drain();
  }

  async finish(): Promise<WrittenBlock> {
    const header = this.#header;
    const isWhole = this.#pageBytes === header.pageBytes && this.#indexBytes === header.indexBytes;
    if (!isWhole) throw damaged(`a copied block at ${header.startMs} ms`, 'some of it is missing');
    return this.#sink.finish(header);
  }

  abandon(): Promise<void> {
    return this.#sink.abandon();
  }

  *#read(piece: Uint8Array): Generator<BlockItem> {
    const what = `a piece of a copied block at ${this.#header.startMs} ms`;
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

function readItem(reader: ByteReader): BlockItem {
  const [kind, number, section] = [reader.u8(), reader.varint(), reader.u8() as Section];
  if (kind !== KeyKind.Page && kind !== KeyKind.Index) throw new ByteFormatError(`kind ${kind} of item`);
  if (number > 0xffff_ffff) throw new ByteFormatError(`item ${number}`);
  if (section > Section.Pages) throw new ByteFormatError(`section ${section}`);
  return { kind, number, section, bytes: reader.block() };
}
