/**
 * Label sets on the wire: every distinct string once, then each set as references. Used by all payloads of this
 * module, each of which begins with its own version byte. texts: varint count, then length-prefixed UTF-8. sets:
 * varint count, then per set: varint labels, then per label varint name, varint value.
 */
import {
  atOnce,
  ByteFormatError,
  ByteReader,
  ByteWriter,
  endsStep,
  type Steps,
} from '../../lib/base/index.ts';
import {
  decodeUtf8,
  emptyFingerprint,
  hashOfBytes,
  hashOfText,
  Labels,
  labelCache,
  labelSetBytes,
  mixHash,
} from '../../lib/model/index.ts';
import type { Charge } from '../../lib/promql/index.ts';
import { recentTables } from './recent_tables.ts';

const labelSetsVersion = 1;
/** A larger table would take much of the label cache for one query. */
const internedSetsMax = 1 << 17;

export function writeLabelTable(writer: ByteWriter, sets: readonly Labels[]): void {
  atOnce(writeLabelTableInSteps(writer, sets));
}

export function* writeLabelTableInSteps(writer: ByteWriter, sets: readonly Labels[]): Steps<void> {
  const known = recentTables().ofSets(sets);
  if (known !== undefined) {
    writer.raw(known.bytes);
    return;
  }
  const from = writer.length;
  const table = new TableWriter(sets.length);
  for (let i = 0; i < sets.length; i++) {
    table.add(sets[i] as Labels);
    if (endsStep(i)) yield;
  }
  writer.varint(table.refs.size);
  let written = 0;
  for (const text of table.refs.keys()) {
    writer.text(text);
    if (endsStep(written++)) yield;
  }
  writer.varint(sets.length);
  writer.raw(table.sets.bytes.subarray(0, table.sets.length));
  recentTables().add({ sets, textCount: table.refs.size, bytes: writer.bytes.subarray(from, writer.length) });
}

class TableWriter {
  readonly refs = new Map<string, number>();
  readonly sets: ByteWriter;
  /** The previous set. Most strings of the next are the same, and need no lookup. */
  #before: readonly string[] = [];
  readonly #refsBefore: number[] = [];

  constructor(count: number) {
    this.sets = new ByteWriter(count * 24);
  }

  add({ flat }: Labels): void {
    const before = this.#before;
    const refs = this.#refsBefore;
    this.sets.varint(flat.length >> 1);
    for (let i = 0; i < flat.length; i++) {
      if (i >= before.length || before[i] !== flat[i]) refs[i] = this.#refOf(flat[i] as string);
      this.sets.varint(refs[i] as number);
    }
    this.#before = flat;
  }

  #refOf(text: string): number {
    return this.refs.get(text) ?? this.refs.set(text, this.refs.size).size - 1;
  }
}

/** Throws ByteFormatError on a table that is malformed. */
export function readLabelTable(reader: ByteReader): Labels[] {
  return atOnce(readLabelTableInSteps(reader));
}

/** Returns the label cache's strings and sets where it has them, and adds the others unless `interns` is false. */
export function* readLabelTableInSteps(reader: ByteReader, interns = true, charge?: Charge): Steps<Labels[]> {
  const input = reader.bytes.subarray(reader.skip(0));
  const textCount = boundedCount(reader);
  const known = recentTables().atStartOf(input, textCount);
  if (known !== undefined) {
    reader.skip(known.bytes.length - (input.length - reader.remaining));
    return known.sets.slice();
  }
  const table = new TableReader(reader);
  for (let i = 0; i < textCount; i++) {
    table.readText();
    if (endsStep(i)) yield;
  }
  const count = boundedCount(reader);
  const sets: Labels[] = [];
  for (let i = 0; i < count; i++) {
    const labels = table.readSet();
    charge?.(labelSetBytes(labels));
    sets.push(interns && count <= internedSetsMax ? labelCache.intern(labels) : labels);
    if (endsStep(i)) yield;
  }
  if (interns)
    recentTables().add({ sets, textCount, bytes: input.subarray(0, input.length - reader.remaining) });
  return sets;
}

class TableReader {
  readonly #reader: ByteReader;
  readonly #texts: string[] = [];
  readonly #hashes: number[] = [];
  readonly #flat: string[] = [];

  constructor(reader: ByteReader) {
    this.#reader = reader;
  }

  readText(): void {
    const { bytes } = this.#reader;
    const length = this.#reader.varint();
    const from = this.#reader.skip(length);
    const to = from + length;
    const hash = hashOfBytes(bytes, from, to);
    const text = labelCache.findText(bytes, from, to, hash) ?? decodeUtf8(bytes, from, to);
    if (text === undefined) throw new ByteFormatError('a label is not UTF-8');
    this.#texts.push(text);
    this.#hashes.push(text.length === length ? hash : hashOfText(text));
  }

  readSet(): Labels {
    const flat = this.#flat;
    const length = boundedCount(this.#reader) * 2;
    let fingerprint = emptyFingerprint;
    for (let i = 0; i < length; i++) {
      const ref = this.#reader.varint();
      if (ref >= this.#texts.length) throw new ByteFormatError('a label refers to a text that is not there');
      flat[i] = this.#texts[ref] as string;
      fingerprint = mixHash(fingerprint, this.#hashes[ref] as number);
    }
    return (
      labelCache.find(flat, length, fingerprint) ?? Labels.withFingerprint(flat.slice(0, length), fingerprint)
    );
  }
}

/** A count of things that take at least a byte each. */
export function boundedCount(reader: ByteReader): number {
  const count = reader.varint();
  if (count > reader.remaining) throw new ByteFormatError(`${count} entries in ${reader.remaining} bytes`);
  return count;
}

export function checkVersion(reader: ByteReader, known: number, what: string): void {
  const version = reader.u8();
  if (version !== known) throw new ByteFormatError(`${what} of version ${version} is not known here`);
}

export function* encodeLabelSets(sets: readonly Labels[]): Steps<Uint8Array<ArrayBuffer>> {
  const writer = new ByteWriter(64 + sets.length * 32);
  writer.u8(labelSetsVersion);
  yield* writeLabelTableInSteps(writer, sets);
  return writer.finish();
}

/** Throws ByteFormatError on bytes that are no label sets of a known version. */
export function decodeLabelSets(bytes: Uint8Array, charge?: Charge): Steps<Labels[]> {
  const reader = new ByteReader(bytes);
  checkVersion(reader, labelSetsVersion, 'label sets');
  return readLabelTableInSteps(reader, false, charge);
}
