/** A block's pages and index chunks, wherever they are kept: in a file, in memory, or in the engine. */
import type { Digests } from '../../digest.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { type BlockKind, blockKey, KeyKind } from '../format/keys.ts';
import { frameChunk, type Section } from '../index/chunk_frame.ts';

/** A page, or the payload of an index chunk. */
export interface BlockItem {
  readonly kind: BlockKind;
  readonly number: number;
  /** 0 for a page. */
  readonly section: Section;
  readonly bytes: Uint8Array;
}

export interface BlockContents {
  /** Pages or framed chunks; undefined for a missing one. The values may share a buffer. */
  read(kind: BlockKind, numbers: readonly number[]): Promise<readonly (Uint8Array | undefined)[]>;
  /** The key that the chunk's checksum covers. */
  chunkKey(number: number): Uint8Array;
  /** Removes its entries from the block cache. */
  evict?(): void;
}

export interface WrittenBlock {
  readonly header: BlockHeader;
  readonly contents: BlockContents;
  readonly digests?: Digests | undefined;
}

/** Takes a new block, which is no part of a shard until its header is committed to the catalog. */
export interface BlockSink {
  /** Pages, pages of times and chunks each come in the order of their numbers. The bytes must not change afterwards. */
  add(item: BlockItem): void;
  /** Writes the added items once there are enough. It may be repeated after a failure. */
  drain(): Promise<void>;
  finish(header: BlockHeader): Promise<WrittenBlock>;
  /** Deletes what was written. */
  abandon(): Promise<void>;
}

/** Outside the engine a chunk's checksum does not depend on the shard or the replica. */
export const portableChunkKey = (number: number): Uint8Array =>
  blockKey(0, KeyKind.Index, { startMs: 0, generation: 0 }, number);

export function storedValue(
  { kind, number, section, bytes }: BlockItem,
  chunkKey: BlockContents['chunkKey'],
): Uint8Array {
  return kind === KeyKind.Index ? frameChunk(chunkKey(number), section, bytes) : bytes;
}

/** Keeps the pages that it is given, and hands them out without copying. */
export class MemoryContents implements BlockSink, BlockContents {
  readonly chunkKey: BlockContents['chunkKey'] = portableChunkKey;
  readonly #values = new Map<string, Uint8Array>();

  add(item: BlockItem): void {
    this.#values.set(`${item.kind}/${item.number}`, storedValue(item, this.chunkKey));
  }

  async drain(): Promise<void> {}

  async finish(header: BlockHeader): Promise<WrittenBlock> {
    return { header, contents: this };
  }

  async abandon(): Promise<void> {
    this.#values.clear();
  }

  async read(kind: BlockKind, numbers: readonly number[]): Promise<(Uint8Array | undefined)[]> {
    return numbers.map((number) => this.#values.get(`${kind}/${number}`));
  }
}
