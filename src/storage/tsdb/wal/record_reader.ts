/**
 * Decodes records of version 2, and write batches of version 1 into the same form. A record is fully decoded
 * before it is returned, so a damaged one has no effect. The columns are reused for the next record.
 */
import { ByteFormatError, ByteReader } from '../../../lib/base/index.ts';
import {
  BadRegexError,
  type BatchMetadata,
  decodeWriteBatch,
  type Labels,
  Matcher,
  PackedHistograms,
  readLabels,
  readMetadata,
  readWholeHistograms,
} from '../../../lib/model/index.ts';
import { ColumnReader, readIds, readTimes } from './columns.ts';
import { type NewSeries, readDefinitions } from './definitions.ts';
import { readHalves } from './halves.ts';
import { decodeHeadPart, type HeadPart } from './head_part.ts';
import { idMax } from './keys.ts';
import {
  type Deletion,
  type EncodedColumns,
  matchTypes,
  type RecordExemplar,
  RecordFlag,
  RecordKind,
  type ReplayColumns,
} from './record.ts';

const flagsMax = 0b111111;

/** Growing columns of samples; only the first `count` elements count. */
export class RecordColumns implements ReplayColumns {
  count = 0;
  ids: Uint32Array<ArrayBuffer> = new Uint32Array(256);
  times: Float64Array<ArrayBuffer> = new Float64Array(256);
  values: Float64Array<ArrayBuffer> = new Float64Array(256);
  /** Views of `values`. */
  valueWords: Uint32Array = new Uint32Array(this.values.buffer);
  valueBytes: Uint8Array = new Uint8Array(this.values.buffer);
  histograms: PackedHistograms | undefined;
  startTimes: Float64Array<ArrayBuffer> | undefined;
  /** A view of the record. Undefined once samples have been removed. */
  encoded: EncodedColumns | undefined;
  #startTimes: Float64Array<ArrayBuffer> = new Float64Array(0);

  begin(count: number): void {
    this.count = count;
    this.histograms = undefined;
    this.startTimes = undefined;
    this.encoded = undefined;
    if (count <= this.ids.length) return;
    const size = Math.max(count, this.ids.length * 2);
    this.ids = new Uint32Array(size);
    this.times = new Float64Array(size);
    this.values = new Float64Array(size);
    this.valueWords = new Uint32Array(this.values.buffer);
    this.valueBytes = new Uint8Array(this.values.buffer);
  }

  /** Gives the samples start times, which the caller fills in. */
  withStartTimes(): Float64Array<ArrayBuffer> {
    if (this.#startTimes.length < this.ids.length) this.#startTimes = new Float64Array(this.ids.length);
    this.startTimes = this.#startTimes;
    return this.#startTimes;
  }
}

export interface SamplesRecord {
  readonly kind: 'samples';
  readonly epoch: number;
  readonly definitions: readonly NewSeries[];
  readonly columns: RecordColumns;
  readonly exemplars: readonly RecordExemplar[];
  readonly metadata: readonly BatchMetadata[];
  /** The highest ID that it defines or uses; 0 if there is none. */
  readonly highestId: number;
  /** -Infinity without samples. */
  readonly newestMs: number;
}

export interface DeletionRecord extends Deletion {
  readonly kind: 'deletion';
}

export interface HeadPartRecord {
  readonly kind: 'headPart';
  readonly part: HeadPart;
  /** The IDs of the part's series, in the same order. */
  readonly ids: readonly number[];
  readonly highestId: number;
  readonly newestMs: number;
}

export type WalRecord = SamplesRecord | DeletionRecord | HeadPartRecord;

export class RecordReader {
  readonly #columns = new RecordColumns();

  /** The result is valid until the next call. Throws ByteFormatError. */
  read(payload: Uint8Array): WalRecord {
    const reader = new ByteReader(payload);
    const kind = reader.u8();
    if (kind === RecordKind.Samples) return this.#readSamples(reader, payload);
    if (kind === RecordKind.Deletion) return readDeletion(reader);
    if (kind === RecordKind.HeadPart || kind === RecordKind.NewHeadPart) return readHeadPartRecord(payload);
    throw new ByteFormatError(`kind ${kind} of record is not known`);
  }

  /**
   * Decodes a write batch, which identifies series by labels; `idOf` maps those to IDs. Throws
   * ByteFormatError, always before the first call of `idOf`.
   */
  readBatch(payload: Uint8Array, epoch: number, idOf: (labels: Labels) => number): SamplesRecord {
    const batch = decodeWriteBatch(payload);
    const columns = this.#columns;
    const count = batch.refs.length;
    columns.begin(count);
    columns.times.set(batch.timestamps);
    columns.values.set(batch.values);
    columns.histograms = batch.histograms;
    if (batch.startTimes !== undefined) columns.withStartTimes().set(batch.startTimes);
    const newestMs = newestOf(columns);
    const ids = Array.from(batch.series, idOf);
    for (let i = 0; i < count; i++) columns.ids[i] = ids[batch.refs[i] as number] as number;
    const highestId = ids.reduce((highest, id) => Math.max(highest, id), 0);
    const nothing = { definitions: [], exemplars: [], metadata: [] };
    return { kind: 'samples', epoch, columns, highestId, newestMs, ...nothing };
  }

  #readSamples(reader: ByteReader, payload: Uint8Array): SamplesRecord {
    const flags = reader.u8();
    if (flags > flagsMax) throw new ByteFormatError(`record flags ${flags} exceed ${flagsMax}`);
    const epoch = reader.varint();
    if (epoch > idMax) throw new ByteFormatError(`epoch ${epoch} does not fit 32 bits`);
    const definitions = readDefinitions(reader);
    const count = reader.varint();
    const hasHalves = (flags & RecordFlag.Halves) !== 0;
    // Checked before allocating, so that a damaged count cannot make the columns huge.
    if (count * (hasHalves ? 4 : 8) > reader.remaining)
      throw new ByteFormatError(`too few bytes for ${count} samples`);
    const columns = this.#columns;
    columns.begin(count);
    const usedId = count === 0 ? 0 : readColumns(reader, payload, columns, hasHalves);
    const newestMs = newestOf(columns);
    if ((flags & RecordFlag.Histograms) !== 0) columns.histograms = PackedHistograms.read(reader, count);
    else if ((flags & RecordFlag.WholeHistograms) !== 0)
      columns.histograms = PackedHistograms.of(readWholeHistograms(reader, count));
    if ((flags & RecordFlag.StartTimes) !== 0 && count > 0) readStartTimes(reader, payload, columns);
    const exemplars = (flags & RecordFlag.Exemplars) === 0 ? [] : readExemplars(reader);
    const metadata = (flags & RecordFlag.Metadata) === 0 ? [] : readMetadata(reader);
    assertEnd(reader);
    const highestId = definitions.reduce((highest, one) => Math.max(highest, one.id), usedId);
    return { kind: 'samples', epoch, definitions, columns, exemplars, metadata, highestId, newestMs };
  }
}

/** Throws ByteFormatError. */
export function readHeadPartRecord(payload: Uint8Array): HeadPartRecord {
  const reader = new ByteReader(payload.subarray(1));
  const isConsecutive = payload[0] === RecordKind.NewHeadPart;
  const ids = isConsecutive ? [reader.varint()] : [];
  for (let left = isConsecutive ? 0 : reader.varint(); left > 0; left--)
    ids.push((ids.at(-1) ?? 0) + reader.varsint());
  const part = decodeHeadPart(reader.raw(reader.remaining));
  while (isConsecutive && ids.length < part.series.length) ids.push((ids[0] as number) + ids.length);
  if (ids.length !== part.series.length || ids.some((id) => id < 1 || id > idMax))
    throw new ByteFormatError('a part of a head has invalid series IDs');
  const highestId = ids.reduce((highest, id) => Math.max(highest, id), 0);
  return { kind: 'headPart', part, ids, highestId, newestMs: part.newestMs };
}

/** Removes the other samples from the columns. */
export function keepSamples(columns: RecordColumns, isKept: (id: number, place: number) => boolean): void {
  const { ids, times, values, histograms, startTimes, count } = columns;
  const picks: number[] = [];
  let kept = 0;
  for (let i = 0; i < count; i++) {
    if (!isKept(ids[i] as number, i)) continue;
    if (kept !== i) {
      ids[kept] = ids[i] as number;
      times[kept] = times[i] as number;
      values.copyWithin(kept, i, i + 1);
      if (startTimes !== undefined) startTimes[kept] = startTimes[i] as number;
    }
    if (histograms !== undefined) picks.push(i);
    kept++;
  }
  columns.count = kept;
  if (kept === count) return;
  columns.histograms = histograms?.pick(picks);
  columns.encoded = undefined;
}

/** Returns the highest id. */
function readColumns(
  reader: ByteReader,
  payload: Uint8Array,
  columns: RecordColumns,
  hasHalves: boolean,
): number {
  const column = columnReader(reader, payload);
  const highestId = readIds(column, columns.ids, columns.count);
  const from = column.at;
  readTimes(column, columns.times, columns.count);
  if (hasHalves) readHalves(column, columns.valueWords, columns.count);
  else columns.valueBytes.set(payload.subarray(column.take(columns.count * 8), column.at));
  columns.encoded = { bytes: payload.subarray(from, column.at), hasHalves };
  reader.seek(column.at);
  return highestId;
}

/** An invalid start time becomes 0 (unknown), so that its sample is not lost. */
function readStartTimes(reader: ByteReader, payload: Uint8Array, columns: RecordColumns): void {
  const startTimes = columns.withStartTimes();
  const column = columnReader(reader, payload);
  readTimes(column, startTimes, columns.count);
  reader.seek(column.at);
  for (let i = 0; i < columns.count; i++) if (!Number.isSafeInteger(startTimes[i])) startTimes[i] = 0;
}

function columnReader(reader: ByteReader, payload: Uint8Array): ColumnReader {
  return new ColumnReader(payload, payload.length - reader.remaining);
}

function newestOf({ times, count }: RecordColumns): number {
  let newestMs = Number.NEGATIVE_INFINITY;
  for (let i = 0, time = Number.NaN; i < count; i++) {
    if (times[i] === time) continue;
    time = times[i] as number;
    if (!Number.isSafeInteger(time)) throw new ByteFormatError(`time ${time} of a sample`);
    if (time > newestMs) newestMs = time;
  }
  return newestMs;
}

function readExemplars(reader: ByteReader): RecordExemplar[] {
  const exemplars: RecordExemplar[] = [];
  for (let left = reader.varint(); left > 0; left--) {
    const id = reader.varint();
    const labels = readLabels(reader);
    const value = reader.f64();
    const timestampMs = reader.f64();
    // An exemplar with an invalid timestamp is dropped, so that the record is not lost.
    if (Number.isSafeInteger(timestampMs)) exemplars.push({ id, labels, value, timestampMs });
  }
  return exemplars;
}

function readDeletion(reader: ByteReader): DeletionRecord {
  const fromMs = reader.f64();
  const toMs = reader.f64();
  if (!(fromMs <= toMs)) throw new ByteFormatError(`a deletion from ${fromMs} to ${toMs}`);
  const matchers: Matcher[] = [];
  for (let left = reader.varint(); left > 0; left--) matchers.push(readMatcher(reader));
  assertEnd(reader);
  return { kind: 'deletion', matchers, fromMs, toMs };
}

function readMatcher(reader: ByteReader): Matcher {
  const type = matchTypes[reader.u8()];
  if (type === undefined) throw new ByteFormatError('no such type of matcher');
  const name = reader.text();
  const value = reader.text();
  try {
    return Matcher.create(type, name, value);
  } catch (cause) {
    if (!(cause instanceof BadRegexError)) throw cause;
    throw new ByteFormatError(cause.message, { cause });
  }
}

function assertEnd(reader: ByteReader): void {
  if (reader.remaining > 0) throw new ByteFormatError(`${reader.remaining} bytes behind a record`);
}
