/** Reads all pages and index chunks of a block as they are stored, without the cache. Throws BlockError. */
import { crc32 } from 'node:zlib';
import type { Block } from '../block.ts';
import { BlockError, damaged, unreadable } from '../errors.ts';
import { type ChunkSection, sectionsOfChunks } from '../format/block_header.ts';
import { type BlockKind, KeyKind, timesPagesFrom } from '../format/keys.ts';
import { openChunk } from '../index/chunk_frame.ts';
import { readsAtOnceMax } from '../limits.ts';
import type { BlockItem } from '../stored/contents.ts';

/** Pages, pages of times, and then the index. */
export async function* itemsOf(block: Block): AsyncGenerator<BlockItem> {
  const { header, source } = block;
  const kind = KeyKind.Page;
  const pages = await block.index.pages();
  let bytesLeft = header.pageBytes;
  for await (const [number, bytes] of valuesOf(block, kind, 0, pages.length)) {
    if (bytes === undefined || crc32(bytes) !== pages[number]?.crc)
      throw damaged(source.name(`page ${number}`), 'it is not the one that was written');
    bytesLeft -= bytes.length;
    yield { kind, number, section: 0, bytes };
  }
  // The header does not count the pages of times. There is at most one for each page.
  for await (const [number, bytes] of valuesOf(
    block,
    kind,
    timesPagesFrom,
    bytesLeft > 0 ? pages.length : 0,
  )) {
    if (bytes === undefined) break;
    bytesLeft -= bytes.length;
    yield { kind, number, section: 0, bytes };
  }
  if (bytesLeft !== 0) throw damaged(source.name('a page of times'), 'it is missing or incomplete');
  yield* indexItems(block);
}

export async function* indexItems(block: Block): AsyncGenerator<BlockItem> {
  const sections = sectionsOfChunks(block.header);
  for await (const [number, value] of valuesOf(block, KeyKind.Index, 1, sections.length)) {
    const section = sections[number - 1] as ChunkSection;
    const bytes = openChunk(block.source.contents.chunkKey(number), section, value);
    yield { kind: KeyKind.Index, number, section, bytes };
  }
}

async function* valuesOf(
  { source }: Block,
  kind: BlockKind,
  first: number,
  count: number,
): AsyncGenerator<readonly [number, Uint8Array | undefined]> {
  for (let done = 0; done < count; done += readsAtOnceMax) {
    const numbers = Array.from(
      { length: Math.min(readsAtOnceMax, count - done) },
      (_, i) => first + done + i,
    );
    const values = await source.contents.read(kind, numbers).catch((cause: unknown) => {
      throw cause instanceof BlockError ? cause : unreadable(source.name('the contents'), cause);
    });
    for (const [i, number] of numbers.entries()) yield [number, values[i]];
  }
}
