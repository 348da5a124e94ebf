/** The header of a block: what it covers and where the chunks of its index are. */
import { ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import { type Digests, readDigests, writeDigests } from '../../digest.ts';
import { damaged } from '../errors.ts';
import { Section } from '../index/chunk_frame.ts';

/** The sections whose chunks follow the header, in the order of their numbers. */
export type ChunkSection = Exclude<Section, typeof Section.Header | typeof Section.Tombstone>;
export const chunkSections: readonly ChunkSection[] = [
  Section.Names,
  Section.Pairs,
  Section.Postings,
  Section.Series,
  Section.Pages,
];

/** The chunks of one section: their first number among the index keys, and the first item of each. */
export interface SectionDirectory {
  readonly firstChunk: number;
  /** Ascending; a posting list that spans chunks begins each of them. */
  readonly firstItems: readonly number[];
}

export interface BlockHeader {
  readonly startMs: number;
  readonly generation: number;
  readonly lengthMs: number;
  /** Counts the shard's blocks in the order of their coming. */
  readonly sequence: number;
  /** The highest under which its samples were written. */
  readonly epoch: number;
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  readonly series: number;
  readonly samples: number;
  readonly names: number;
  readonly pairs: number;
  readonly pages: number;
  readonly pageBytes: number;
  /** Without the header. */
  readonly indexBytes: number;
  readonly sections: Readonly<Record<ChunkSection, SectionDirectory>>;
  /** The checksum of all index chunks, which in turn hold a checksum of each page. It is 0 in blocks that predate it. */
  readonly checksum: number;
  /** The coarsest of its summaries; absent if no series is downsampled. */
  readonly resolutionMs?: number;
  /** Identifies the downsampling rules that were applied to all its series; absent if there were none. */
  readonly downsampledAs?: number;
  /** Absent unless the block is a file. It is no part of the encoded header. */
  readonly file?: { readonly trailerBytes: number; readonly labelFilter: Uint8Array } | undefined;
}

/** Precedes the fields of downsampling. The digests, which may follow in its place, never begin with it. */
const downsamplingTag = 0;

/** Different for every block that a shard ever has. */
export function nameOfBlock({ startMs, generation, sequence }: BlockHeader): string {
  return `${startMs}/${generation}/${sequence}`;
}

/** In the order of time, then as they came. */
export function compareBlocks(a: BlockHeader, b: BlockHeader): number {
  return a.startMs - b.startMs || a.sequence - b.sequence;
}

export function storedBytes({ pageBytes, indexBytes, file }: BlockHeader): number {
  return pageBytes + indexBytes + (file?.trailerBytes ?? 0);
}

/** The section of each chunk of the index, from number 1 on. */
export function sectionsOfChunks({ sections }: BlockHeader): ChunkSection[] {
  return chunkSections.flatMap((section) => sections[section].firstItems.map(() => section));
}

export function encodeHeader(header: BlockHeader, digests?: Digests): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.varint(header.lengthMs / 1000);
  writer.varint(header.sequence);
  writer.varint(header.epoch);
  writer.varint(header.minTimeMs - header.startMs);
  writer.varint(header.maxTimeMs - header.minTimeMs);
  for (const count of counts(header)) writer.varint(count);
  for (const section of chunkSections) {
    const { firstItems } = header.sections[section];
    writer.varint(firstItems.length);
    let previous = 0;
    for (const item of firstItems) {
      writer.varint(item - previous);
      previous = item;
    }
  }
  writer.u32(header.checksum);
  const { resolutionMs = 0, downsampledAs = 0 } = header;
  if (resolutionMs !== 0 || downsampledAs !== 0) {
    writer.u8(downsamplingTag);
    writer.varint(resolutionMs);
    writer.u32(downsampledAs);
  }
  if (digests !== undefined) writeDigests(writer, digests);
  return writer.finish();
}

/** Throws BlockError (`window_damaged`). */
export function decodeHeader(startMs: number, generation: number, payload: Uint8Array): BlockHeader {
  try {
    return readHeader(startMs, generation, payload, new ByteReader(payload));
  } catch (cause) {
    throw damaged(`header of the block at ${startMs} ms`, 'it can not be read', cause);
  }
}

/** The digests behind a stored header, if it has any. Throws BlockError (`window_damaged`). */
export function decodeHeaderDigests({ startMs }: BlockHeader, payload: Uint8Array): Digests | undefined {
  try {
    const reader = new ByteReader(payload);
    readHeader(startMs, 0, payload, reader);
    return reader.remaining > 0 ? readDigests(reader) : undefined;
  } catch (cause) {
    throw damaged(`header of the block at ${startMs} ms`, 'its digests cannot be read', cause);
  }
}

function counts(header: BlockHeader): number[] {
  const { series, samples, names, pairs, pages, pageBytes, indexBytes } = header;
  return [series, samples, names, pairs, pages, pageBytes, indexBytes];
}

function readHeader(
  startMs: number,
  generation: number,
  payload: Uint8Array,
  reader: ByteReader,
): BlockHeader {
  const lengthMs = reader.varint() * 1000;
  const sequence = reader.varint();
  const epoch = reader.varint();
  const minTimeMs = startMs + reader.varint();
  const maxTimeMs = minTimeMs + reader.varint();
  const series = reader.varint();
  const samples = reader.varint();
  const names = reader.varint();
  const pairs = reader.varint();
  const pages = reader.varint();
  const pageBytes = reader.varint();
  const indexBytes = reader.varint();
  let firstChunk = 1;
  const next = (): SectionDirectory => {
    const directory = { firstChunk, firstItems: readFirstItems(reader) };
    firstChunk += directory.firstItems.length;
    return directory;
  };
  const sections = {
    [Section.Names]: next(),
    [Section.Pairs]: next(),
    [Section.Postings]: next(),
    [Section.Series]: next(),
    [Section.Pages]: next(),
  };
  const checksum = reader.remaining > 0 ? reader.u32() : 0;
  const range = { startMs, generation, lengthMs, sequence, epoch, minTimeMs, maxTimeMs, checksum };
  const header = { ...range, series, samples, names, pairs, pages, pageBytes, indexBytes, sections };
  if (payload[payload.length - reader.remaining] !== downsamplingTag) return header;
  reader.u8();
  return { ...header, ...downsamplingFields(reader.varint(), reader.u32()) };
}

export function downsamplingFields(
  resolutionMs: number,
  downsampledAs = 0,
): Pick<BlockHeader, 'resolutionMs' | 'downsampledAs'> {
  return { ...(resolutionMs !== 0 && { resolutionMs }), ...(downsampledAs !== 0 && { downsampledAs }) };
}

function readFirstItems(reader: ByteReader): number[] {
  const count = reader.varint();
  const items: number[] = [];
  let item = 0;
  for (let i = 0; i < count; i++) {
    item += reader.varint();
    items.push(item);
  }
  // An array that has grown keeps spare room, and headers stay in memory.
  return items.slice();
}

/** The last chunk whose first item is at or before `item`: where a single item lies. */
export function chunkOf(firstItems: readonly number[], item: number): number {
  let low = 0;
  let high = firstItems.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if ((firstItems[middle] as number) <= item) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** The first chunk that may hold a piece of `item` where items can span chunks. */
export function firstChunkOf(firstItems: readonly number[], item: number): number {
  let low = 0;
  let high = firstItems.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((firstItems[middle] as number) < item) low = middle + 1;
    else high = middle;
  }
  return Math.max(0, low - 1);
}
