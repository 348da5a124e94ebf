/**
 * Copies a block to another replica of the shard: its pages and index unchanged, so that no sample is decoded. The
 * receiver stores it under a generation and a sequence of its own. docs/formats/block-index.md has the layout.
 */
import { crc32 } from 'node:zlib';
import type { Block } from '../block.ts';
import type { BlockSink, WrittenBlock } from '../stored/contents.ts';
import { FileContents } from '../stored/file_reader.ts';
import { headOf, readHead } from './block_head.ts';
import { indexItems, itemsOf } from './block_items.ts';
import { FileItems } from './file_pieces.ts';
import { piecesOf } from './item_pieces.ts';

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
  /**
   * Set if the pieces are ranges of the block's file, each in its own buffer. They may arrive in any order, and are read
   * unchecked: `verify` checks the sender's file, and throws like `pieces`.
   */
  readonly file?: { verify(): Promise<void> } | undefined;
  /** The head, followed by the stored digests if there are any. They save the receiver from decoding the block. */
  headWithDigests?(): Promise<Uint8Array>;
}

/** The block must be held by the caller until its pieces are read. */
export async function copyOfBlock(block: Block): Promise<BlockCopy> {
  const { header } = block;
  const head = headOf(header, await checksumOf(block));
  return { head, samples: header.samples, pieces: () => piecesOf(block) };
}

/** Like `copyOfBlock`, but as the block's file if it has one. */
export async function copyOfStored(block: Block): Promise<BlockCopy> {
  const { header, source } = block;
  const { contents } = source;
  const copy = await copyOfBlock(block);
  if (header.file === undefined || !(contents instanceof FileContents)) return copy;
  const trailer = await contents.readRange(header.pageBytes + header.indexBytes, header.file.trailerBytes);
  const items = new FileItems(header, trailer);
  const verify = async (): Promise<void> => {
    const own = new FileItems(header, trailer);
    for await (const piece of own.read(contents)) own.check(piece);
    own.assertIntact();
  };
  const head = Buffer.concat([copy.head, trailer]);
  return { head, samples: header.samples, pieces: () => items.read(contents), file: { verify } };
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
