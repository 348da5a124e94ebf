/**
 * A deletion that takes effect at once and is applied when its blocks are compacted. It covers the blocks whose
 * writing had begun, so later samples stay.
 */
import { ByteFormatError, ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import {
  type Labels,
  lowerBound,
  Matcher,
  MatchType,
  matchesAll,
  sliceSummaries,
  summarizedAfterMs,
  summaryFields,
} from '../../../../lib/model/index.ts';
import type { KeyOperation } from '../../engine.ts';
import { BlockError, blockErrorCodes, damaged } from '../errors.ts';
import { frameChunk, Section } from '../index/chunk_frame.ts';
import { tombstoneMatchersMax } from '../limits.ts';
import type { ColumnArena } from '../read/column_arena.ts';
import { cutOut, type SeriesPart } from '../read/series_part.ts';
import type { BlockHeader } from './block_header.ts';
import { tombstoneKey } from './keys.ts';

/** The series that pass `matchers`, but none of the lists in `except`. */
export interface SeriesSet {
  readonly matchers: readonly Matcher[];
  readonly except?: readonly (readonly Matcher[])[];
}

/** Retention by selector hides samples through tombstones too. Those are not stored, and cover every block. */
export interface Tombstone extends SeriesSet {
  readonly number: number;
  /** Both ends are deleted. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The sequence of the last block that it covers. */
  readonly throughSequence: number;
  /** That of the first. The default, 0, leaves out the blocks in the bucket, whose sequences are negative. */
  readonly fromSequence?: number;
  /** The headers of blocks whose index has shown that it takes nothing from them. */
  readonly spared: WeakSet<object>;
}

export function isInSet({ matchers, except }: SeriesSet, labels: Labels): boolean {
  return matchesAll(matchers, labels) && except?.some((others) => matchesAll(others, labels)) !== true;
}

const matchTypes = [MatchType.Equal, MatchType.NotEqual, MatchType.Regexp, MatchType.NotRegexp];
/** Beyond all times, and what the encoding holds. */
const timeMsMax: number = 2 ** 52 - 1;

/** Throws BlockError (`window_bad_deletion`). Times beyond all samples' are brought to where they can be stored. */
export function createTombstone(fields: Omit<Tombstone, 'spared'>): Tombstone {
  const { matchers } = fields;
  const fromMs = clampTime(Math.ceil(fields.fromMs));
  const toMs = clampTime(Math.floor(fields.toMs));
  assertDeletion(matchers, fromMs, toMs);
  return { ...fields, fromMs, toMs, spared: new WeakSet() };
}

/** Throws BlockError (`window_bad_deletion`). */
export function assertDeletion(matchers: readonly Matcher[], fromMs: number, toMs: number): void {
  if (matchers.length > 0 && matchers.length <= tombstoneMatchersMax && fromMs <= toMs) return;
  const reason = `needs 1 to ${tombstoneMatchersMax} matchers and a range of time`;
  throw new BlockError(blockErrorCodes.badDeletion, `a deletion ${reason}`);
}

export function tombstonePut(shard: number, tombstone: Tombstone): KeyOperation {
  const key = tombstoneKey(shard, tombstone.number);
  return { type: 'put', key, value: frameChunk(key, Section.Tombstone, encodeTombstone(tombstone)) };
}

function encodeTombstone(tombstone: Tombstone): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.varint(tombstone.throughSequence);
  writer.varsint(tombstone.fromMs);
  writer.varsint(tombstone.toMs);
  writer.varint(tombstone.matchers.length);
  for (const { type, name, value } of tombstone.matchers) {
    writer.u8(matchTypes.indexOf(type));
    writer.text(name);
    writer.text(value);
  }
  return writer.finish();
}

/** Throws BlockError (`window_damaged`). */
export function decodeTombstone(number: number, payload: Uint8Array): Tombstone {
  try {
    const reader = new ByteReader(payload);
    const throughSequence = reader.varint();
    const fromMs = reader.varsint();
    const toMs = reader.varsint();
    const matchers: Matcher[] = [];
    for (let left = reader.varint(); left > 0; left--) {
      const type = matchTypes[reader.u8()];
      if (type === undefined) throw new ByteFormatError('no such type of matcher');
      matchers.push(Matcher.create(type, reader.text(), reader.text()));
    }
    return { number, matchers, fromMs, toMs, throughSequence, spared: new WeakSet() };
  } catch (cause) {
    throw damaged(`tombstone ${number}`, 'it can not be read', cause);
  }
}

export const coversSequence = ({ fromSequence = 0, throughSequence }: Tombstone, sequence: number): boolean =>
  sequence >= fromSequence && sequence <= throughSequence;

/** Whether the block may hold samples that the tombstone deletes. */
export function covers(
  tombstone: Tombstone,
  block: Pick<BlockHeader, 'sequence' | 'minTimeMs' | 'maxTimeMs'>,
): boolean {
  const overlaps = block.minTimeMs <= tombstone.toMs && block.maxTimeMs >= tombstone.fromMs;
  return coversSequence(tombstone, block.sequence) && overlaps && !tombstone.spared.has(block);
}

/** What the deletions leave of the part; undefined when nothing. */
export function withoutDeleted(
  part: SeriesPart,
  tombstones: readonly Tombstone[],
  arena: ColumnArena,
): SeriesPart | undefined {
  let left: SeriesPart | undefined = part;
  for (const tombstone of tombstones) {
    if (left === undefined) return undefined;
    if (isInSet(tombstone, part.labels))
      left = cutOut(withoutSummaryOf(left, tombstone.toMs), tombstone.fromMs, tombstone.toMs, arena);
  }
  return left;
}

/** The first point after a deleted time keeps only its own value if it summarizes that time. */
function withoutSummaryOf(part: SeriesPart, deletedMs: number): SeriesPart {
  const { times, summaries } = part;
  if (summaries === undefined) return part;
  const point = lowerBound(times, 0, times.length, deletedMs + 1);
  if (point === times.length || summarizedAfterMs(times, summaries, point) >= deletedMs) return part;
  const left = summaries.slice().fill(0, point * summaryFields, (point + 1) * summaryFields);
  return { ...part, summaries: sliceSummaries(left, 0, times.length) };
}

/** Whether one deletion takes everything between the two times from the series. */
export function deletesAll(
  labels: Labels,
  range: { readonly minTimeMs: number; readonly maxTimeMs: number },
  tombstones: readonly Tombstone[],
): boolean {
  return tombstones.some(
    (one) => one.fromMs <= range.minTimeMs && one.toMs >= range.maxTimeMs && isInSet(one, labels),
  );
}

function clampTime(timeMs: number): number {
  return Math.min(Math.max(timeMs, -timeMsMax), timeMsMax);
}
