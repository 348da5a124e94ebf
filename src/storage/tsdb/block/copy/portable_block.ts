/**
 * A block outside any store, as one string of bytes: what imports, exports and backups move. Equal samples give equal
 * bytes. docs/formats/backup.md describes the layout.
 */

import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader, ByteWriter, type Clock } from '../../../../lib/base/index.ts';
import { pointsOf, type SeriesColumns, Summary, summaryAt } from '../../../../lib/model/index.ts';
import { damaged } from '../errors.ts';
import type { BlockHeader } from '../format/block_header.ts';
import type { FlushSeries } from '../format/block_writer.ts';
import { compareMetricFirst } from '../index/order.ts';
import { blockRangeMs, compactedBlockRangeMs, importedEpoch, isLong, longestBlockMs } from '../limits.ts';
import { storagePace } from '../pace.ts';
import { ColumnArena } from '../read/column_arena.ts';
import { columnsOf, partOf } from '../read/select_blocks.ts';
import { mergeParts, type SeriesPart } from '../read/series_part.ts';
import { MemoryContents } from '../stored/contents.ts';
import type { BlockCopy } from './block_copy.ts';
import { readHead } from './block_head.ts';
import { ItemAssembler } from './item_pieces.ts';
import { blockIn, copyOfSeries } from './memory_block.ts';

/** "TRBK" */
const magic = 0x4b425254;
const formatVersion = 1;
/** A block with downsampled series has this version. */
const downsampledVersion = 2;
/** A block with native histograms as columns has this version. */
const histogramsVersion = 3;

/** Whole two-hour ranges within one UTC day, or whole days within the range of one long block. */
export interface BlockSpan {
  readonly startMs: number;
  readonly lengthMs: number;
}

export interface Pausing {
  readonly clock: Clock;
  /** Lets other work of the thread run; a rejection ends the work. */
  readonly breathe: () => Promise<void>;
}

type Series = Iterable<SeriesColumns> | AsyncIterable<SeriesColumns>;

/** `series` come in the order of `compareMetricFirst`, each once. Resolves with undefined when there is no sample. */
export async function encodeBlock(
  { startMs, lengthMs }: BlockSpan,
  series: Series,
  { clock, breathe }: Pausing,
): Promise<Uint8Array<ArrayBuffer> | undefined> {
  const span = { startMs, lengthMs, epoch: importedEpoch };
  let hasColumns = false;
  async function* toFlush(): AsyncGenerator<FlushSeries> {
    for await (const one of series) {
      hasColumns ||= one.histograms?.isEmpty === false;
      yield { ...pointsOf(one), labels: one.labels, count: one.timestamps.length };
    }
  }
  const copy = await copyOfSeries(span, toFlush(), storagePace(clock, breathe));
  if (copy === undefined) return undefined;
  const { head, pieces } = copy;
  const header = readHead(head);
  const writer = new ByteWriter(header.pageBytes + header.indexBytes + 1024);
  writer.u32(magic);
  if (hasColumns) writer.u8(histogramsVersion);
  else writer.u8(header.resolutionMs === undefined ? formatVersion : downsampledVersion);
  writer.block(head);
  for await (const piece of pieces()) writer.block(piece);
  writer.u32(crc32(writer.bytes.subarray(0, writer.length)));
  return writer.finish();
}

/** Parts of one series as one; of several samples with one timestamp the first stays. */
export function mergeColumns(parts: readonly SeriesColumns[]): SeriesColumns {
  const ranked = parts.map((part, sequence) => partOf(part, { epoch: importedEpoch, sequence }));
  return columnsOf(mergeParts(ranked, new ColumnArena()));
}

const invalid = (reason: string, cause?: unknown): Error => damaged('a transferred block', reason, cause);

export class PortableBlock {
  readonly header: BlockHeader;
  /** For `ShardStore.receiveBlock` and replication. */
  readonly copy: BlockCopy;

  /** Shares the memory of `bytes`. Throws BlockError (`window_damaged`). */
  constructor(bytes: Uint8Array) {
    const [head = new Uint8Array(), ...pieces] = sectionsOf(bytes);
    this.header = readHead(head);
    const { startMs, lengthMs, epoch, samples } = this.header;
    const [unitMs, rangeMs] = isLong(this.header)
      ? [compactedBlockRangeMs, longestBlockMs]
      : [blockRangeMs, compactedBlockRangeMs];
    const isAligned = startMs % unitMs === 0 && lengthMs % unitMs === 0 && lengthMs > 0;
    if (!isAligned || (startMs % rangeMs) + lengthMs > rangeMs)
      throw invalid('it does not cover whole two-hour ranges of one day, or whole days of one 27-day range');
    if (epoch !== importedEpoch) throw invalid(`it has epoch ${epoch}`);
    this.copy = {
      head,
      samples,
      async *pieces() {
        yield* pieces;
      },
    };
  }

  /** Decodes the series in the order of `compareMetricFirst`. Throws BlockError where they contradict the header. */
  async *series({ clock, breathe }: Pausing): AsyncGenerator<SeriesColumns> {
    const { header } = this;
    const contents = new MemoryContents();
    const assembler = new ItemAssembler(header, contents);
    for await (const piece of this.copy.pieces()) await assembler.put(piece);
    await assembler.finish();
    let previous: SeriesPart | undefined;
    let samples = 0;
    for await (const part of blockIn({ header, contents }).stream(storagePace(clock, breathe))) {
      const isInOrder = previous === undefined || compareMetricFirst(previous.labels, part.labels) < 0;
      const hasOrderedTimes = part.times === previous?.times || ascendsWithin(part.times, header);
      if (!isInOrder || !hasOrderedTimes || !hasDisjointSummaries(part, header) || part.epochs !== undefined)
        throw invalid(`series ${part.labels} is out of order or out of range`);
      previous = part;
      samples += part.times.length;
      yield columnsOf(part);
    }
    if (samples !== header.samples) throw invalid(`it has ${samples} of ${header.samples} samples`);
  }
}

function ascendsWithin(times: Float64Array, header: BlockHeader): boolean {
  const { startMs, lengthMs, minTimeMs, maxTimeMs } = header;
  let previousMs = minTimeMs - 1;
  for (let i = 0; i < times.length; i++) {
    if (!((times[i] as number) > previousMs)) return false;
    previousMs = times[i] as number;
  }
  return previousMs <= maxTimeMs && maxTimeMs < startMs + lengthMs;
}

function hasDisjointSummaries({ times, summaries }: SeriesPart, { resolutionMs = 0 }: BlockHeader): boolean {
  for (let i = 0; summaries !== undefined && i < times.length; i++) {
    const afterMs = (times[i] as number) - summaryAt(summaries, i, Summary.SpanMs);
    const isWithinHeader = summaryAt(summaries, i, Summary.ResolutionMs) <= resolutionMs;
    if (!isWithinHeader || afterMs < (times[i - 1] ?? Number.NEGATIVE_INFINITY)) return false;
  }
  return true;
}

/** The head, then the pieces. */
function sectionsOf(bytes: Uint8Array): Uint8Array[] {
  const content = bytes.subarray(0, Math.max(0, bytes.length - 4));
  try {
    const reader = new ByteReader(content);
    if (reader.u32() !== magic) throw new ByteFormatError('it is not a block');
    const version = reader.u8();
    if (version < formatVersion || version > histogramsVersion)
      throw new ByteFormatError(`format version ${version} is not supported`);
    if (new ByteReader(bytes.subarray(content.length)).u32() !== crc32(content))
      throw new ByteFormatError('checksum mismatch');
    const sections: Uint8Array[] = [];
    while (reader.remaining > 0) sections.push(reader.block());
    return sections;
  } catch (cause) {
    if (!(cause instanceof ByteFormatError)) throw cause;
    throw invalid(cause.message, cause);
  }
}
