/**
 * The types and encoding of WAL records. A record holds the samples of one batch with the definitions of its
 * new series, a deletion, or a part of another replica's head. docs/formats/wal-frame.md has the layout, and
 * record_reader.ts decodes it. Nothing is allocated per sample.
 */
import { assert, type ByteWriter } from '../../../lib/base/index.ts';
import {
  type BatchMetadata,
  type Labels,
  type Matcher,
  MatchType,
  type PackedHistograms,
  writeLabels,
  writeMetadata,
} from '../../../lib/model/index.ts';
import { writeIds, writeTimes } from './columns.ts';
import { type NewSeries, writeDefinitions } from './definitions.ts';
import { writeHalves } from './halves.ts';
import type { HeadPart } from './head_part.ts';

export type { NewSeries } from './definitions.ts';

export const RecordKind = { Samples: 1, Deletion: 2, NewHeadPart: 3, HeadPart: 4 } as const;
/** Kinds from this value up are parts of a head snapshot, which only the snapshot code decodes. */
export const snapshotKindMin = 0x10;

/** Flags for the data after a record's samples, and for the encoding of their values. */
export const RecordFlag = {
  WholeHistograms: 1,
  StartTimes: 2,
  Exemplars: 4,
  Metadata: 8,
  Halves: 16,
  Histograms: 32,
} as const;

/** A deletion record stores a match type as its index in this list. */
export const matchTypes: readonly MatchType[] = [
  MatchType.Equal,
  MatchType.NotEqual,
  MatchType.Regexp,
  MatchType.NotRegexp,
];

export interface RecordExemplar {
  /** The series' ID. */
  readonly id: number;
  readonly labels: Labels;
  readonly value: number;
  readonly timestampMs: number;
}

export interface SampleParts {
  /** The epoch under which the samples were written. It may differ from the epoch in the record's key. */
  readonly epoch: number;
  readonly newSeries: readonly NewSeries[];
  /** The number of valid elements in the columns. */
  readonly count: number;
  readonly ids: Uint32Array;
  /** Milliseconds; safe integers. */
  readonly times: Float64Array;
  readonly values: Float64Array;
  /** If present, it must have exactly `count` samples. */
  readonly histograms?: PackedHistograms | undefined;
  /** 0 where unknown. */
  readonly startTimes?: Float64Array | undefined;
  readonly exemplars?: readonly RecordExemplar[] | undefined;
  readonly metadata?: readonly BatchMetadata[] | undefined;
}

/** The base for records without samples, such as those with only definitions or exemplars. */
export const noSamples: SampleParts = {
  epoch: 0,
  newSeries: [],
  count: 0,
  ids: new Uint32Array(0),
  times: new Float64Array(0),
  values: new Float64Array(0),
};

/** Decoded samples. Only the first `count` elements are valid, and the next record overwrites the columns. */
export interface ReplayColumns {
  readonly count: number;
  readonly ids: Uint32Array;
  readonly times: Float64Array;
  readonly values: Float64Array;
  readonly histograms?: PackedHistograms | undefined;
  readonly startTimes?: Float64Array | undefined;
}

/** Receives the WAL's contents in the order in which they were written. */
export interface RecordSink {
  /** Comes before the first sample of the series, once per id. */
  define(id: number, labels: Labels): void;
  samples(epoch: number, columns: ReplayColumns, sequence: number): void;
  /**
   * A part of a head snapshot, with samples in the head's own encoding. Samples before `fromMs` are ignored.
   * Throws ByteFormatError if the part is malformed.
   */
  snapshot(part: Uint8Array, fromMs: number): void;
  /**
   * Its series are already defined, with these IDs. Samples before `fromMs` are ignored. Throws
   * ByteFormatError.
   */
  headPart(part: HeadPart, ids: readonly number[], fromMs: number): void;
  exemplar(id: number, labels: Labels, value: number, timestampMs: number): void;
  metadata(metadata: BatchMetadata): void;
  deletion(matchers: readonly Matcher[], fromMs: number, toMs: number): void;
}

export interface Deletion {
  readonly matchers: readonly Matcher[];
  /** Both ends are deleted; may be infinite. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** The times and values of a record, which are the same bytes on every replica. */
export interface EncodedColumns {
  readonly bytes: Uint8Array;
  readonly hasHalves: boolean;
}

/** `encoded` must be the times and values of `parts`. */
export function encodeSamples(into: ByteWriter, parts: SampleParts, encoded?: EncodedColumns): void {
  const { count, histograms, startTimes, exemplars = [], metadata = [] } = parts;
  into.u8(RecordKind.Samples);
  const flagsAt = into.length;
  into.u8(
    (histograms === undefined ? 0 : RecordFlag.Histograms) |
      (startTimes === undefined ? 0 : RecordFlag.StartTimes) |
      (exemplars.length === 0 ? 0 : RecordFlag.Exemplars) |
      (metadata.length === 0 ? 0 : RecordFlag.Metadata),
  );
  into.varint(parts.epoch);
  writeDefinitions(into, parts.newSeries);
  into.varint(count);
  if (count > 0) {
    writeIds(into, parts.ids, count);
    if (encoded !== undefined) into.raw(encoded.bytes);
    const hasHalves = encoded?.hasHalves ?? writeColumns(into, parts);
    if (hasHalves) into.bytes[flagsAt] = (into.bytes[flagsAt] as number) | RecordFlag.Halves;
  }
  if (histograms !== undefined) {
    assert(histograms.length === count, `${histograms.length} histograms for ${count} samples`);
    histograms.write(into);
  }
  if (startTimes !== undefined && count > 0) writeTimes(into, startTimes, count);
  if (exemplars.length > 0) writeExemplars(into, exemplars);
  if (metadata.length > 0) writeMetadata(into, metadata);
}

/** Returns whether the values are written as halves. */
function writeColumns(into: ByteWriter, { count, times, values }: SampleParts): boolean {
  for (let i = 0; i < count; i++) assert(Number.isSafeInteger(times[i]), 'a time that is no integer');
  writeTimes(into, times, count);
  if (writeHalves(into, values, count)) return true;
  into.column(values.subarray(0, count));
  return false;
}

export function encodeDeletion(into: ByteWriter, { matchers, fromMs, toMs }: Deletion): void {
  assert(fromMs <= toMs, `a deletion from ${fromMs} to ${toMs}`);
  into.u8(RecordKind.Deletion);
  into.f64(fromMs);
  into.f64(toMs);
  into.varint(matchers.length);
  for (const { type, name, value } of matchers) {
    into.u8(matchTypes.indexOf(type));
    into.text(name);
    into.text(value);
  }
}

export function encodeHeadPartRecord(into: ByteWriter, ids: readonly number[], part: Uint8Array): void {
  into.u8(RecordKind.HeadPart);
  into.varint(ids.length);
  for (const [i, id] of ids.entries()) into.varsint(id - (ids[i - 1] ?? 0));
  into.raw(part);
}

function writeExemplars(into: ByteWriter, exemplars: readonly RecordExemplar[]): void {
  into.varint(exemplars.length);
  for (const { id, labels, value, timestampMs } of exemplars) {
    into.varint(id);
    writeLabels(into, labels);
    into.f64(value);
    into.f64(timestampMs);
  }
}
