/** What a replica stores about the origin of its data. docs/formats/wal-frame.md has the layout. */
import { ByteFormatError, type ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import type { TimeRange } from '../integrity/incident.ts';
import { readStamp, readStampVector, type Stamp, writeStamp, writeStampVector } from './stamps.ts';

/**
 * `stamped`: the first record has the span's stamp, and each later one the next. `implied`: a replica with the span's stamp
 * has all of their samples. `unknown`: no stamp stands for them. `empty`: they add no samples. The index is the stored value.
 */
const spanKinds = ['stamped', 'implied', 'unknown', 'empty'] as const;

/**
 * The records from `sequence` up to the next span. A span at sequence 0 also stands for everything older, and is sent only
 * as blocks and the head.
 */
export interface Span {
  readonly sequence: number;
  readonly kind: (typeof spanKinds)[number];
  /** Only spans of the kinds `stamped` and `implied` have a meaningful stamp. */
  readonly stamp: Stamp;
  /** The shard's last deletion when these records were written. */
  readonly lastDeletion: number;
}

/** For a record of a `stamped` span. */
export const stampAt = (span: Span, sequence: number): Stamp => ({
  writer: span.stamp.writer,
  number: span.stamp.number + sequence - span.sequence,
});

/** A replica with the stamp has everything that this one had at the sequence. */
export interface Checkpoint {
  readonly sequence: number;
  readonly stamp: Stamp;
}

/** Blocks in this range got samples of the records up to `sequence` in a flush, or were received at that record. */
export interface BlockMark extends TimeRange {
  readonly sequence: number;
  readonly isReceived: boolean;
}

/** The lists ascend by sequence. */
export interface StampState {
  readonly have: Map<number, number>;
  spans: Span[];
  checkpoints: Checkpoint[];
  marks: BlockMark[];
  /** Covers the blocks that are being added, and have no marks yet. */
  arriving: TimeRange | undefined;
}

export const emptyStampState = (): StampState => ({
  have: new Map(),
  spans: [],
  checkpoints: [],
  marks: [],
  arriving: undefined,
});

export function encodeStampState({ have, spans, checkpoints, marks, arriving }: StampState): ByteWriter {
  const into = new ByteWriter(256);
  const list = <T>(all: readonly T[], write: (one: T) => void): void => {
    into.varint(all.length);
    for (const one of all) write(one);
  };
  const range = ({ fromMs, toMs }: TimeRange): void => {
    into.f64(fromMs);
    into.f64(toMs);
  };
  writeStampVector(into, have);
  list(spans, ({ sequence, kind, stamp, lastDeletion }) => {
    into.varint(sequence);
    into.u8(spanKinds.indexOf(kind));
    writeStamp(into, stamp);
    into.varint(lastDeletion);
  });
  list(checkpoints, ({ sequence, stamp }) => {
    into.varint(sequence);
    writeStamp(into, stamp);
  });
  list(marks, (mark) => {
    into.varint(mark.sequence);
    into.u8(Number(mark.isReceived));
    range(mark);
  });
  list(arriving === undefined ? [] : [arriving], range);
  return into;
}

/** Throws ByteFormatError. */
export function decodeStampState(reader: ByteReader): StampState {
  const list = <T>(read: () => T): T[] => {
    const all: T[] = [];
    for (let left = reader.varint(); left > 0; left--) all.push(read());
    return all;
  };
  const range = (): TimeRange => ({ fromMs: reader.f64(), toMs: reader.f64() });
  const span = (): Span => {
    const [sequence, kind] = [reader.varint(), spanKinds[reader.u8()]];
    if (kind === undefined) throw new ByteFormatError('a span of records has an unknown kind');
    return { sequence, kind, stamp: readStamp(reader), lastDeletion: reader.varint() };
  };
  return {
    have: readStampVector(reader),
    spans: list(span),
    checkpoints: list(() => ({ sequence: reader.varint(), stamp: readStamp(reader) })),
    marks: list(() => ({ sequence: reader.varint(), isReceived: reader.u8() === 1, ...range() })),
    arriving: list(range)[0],
  };
}
