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
} from '../../../lib/base/index.ts';
import { Labels } from '../../../lib/model/index.ts';

const labelSetsVersion = 1;

export function writeLabelTable(writer: ByteWriter, sets: readonly Labels[]): void {
  atOnce(writeLabelTableInSteps(writer, sets));
}

export function* writeLabelTableInSteps(writer: ByteWriter, sets: readonly Labels[]): Steps<void> {
  const refs = new Map<string, number>();
  for (let i = 0; i < sets.length; i++) {
    for (const text of (sets[i] as Labels).flat) if (!refs.has(text)) refs.set(text, refs.size);
    if (endsStep(i)) yield;
  }
  writer.varint(refs.size);
  let written = 0;
  for (const text of refs.keys()) {
    writer.text(text);
    if (endsStep(written++)) yield;
  }
  writer.varint(sets.length);
  for (let i = 0; i < sets.length; i++) {
    const { flat, size } = sets[i] as Labels;
    writer.varint(size);
    for (const text of flat) writer.varint(refs.get(text) as number);
    if (endsStep(i)) yield;
  }
}

/** Throws ByteFormatError on a table that is malformed. */
export function readLabelTable(reader: ByteReader): Labels[] {
  return atOnce(readLabelTableInSteps(reader));
}

export function* readLabelTableInSteps(reader: ByteReader): Steps<Labels[]> {
  const textCount = boundedCount(reader);
  const texts: string[] = [];
  for (let i = 0; i < textCount; i++) {
    texts.push(reader.text());
    if (endsStep(i)) yield;
  }
  const setCount = boundedCount(reader);
  const sets: Labels[] = [];
  for (let i = 0; i < setCount; i++) {
    const size = boundedCount(reader);
    const flat: string[] = [];
    for (let j = 0; j < size * 2; j++) {
      const text = texts[reader.varint()];
      if (text === undefined) throw new ByteFormatError('a label refers to a text that is not there');
      flat.push(text);
    }
    sets.push(Labels.fromSortedFlat(flat));
    if (endsStep(i)) yield;
  }
  return sets;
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

export function encodeLabelSets(sets: readonly Labels[]): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(64 + sets.length * 32);
  writer.u8(labelSetsVersion);
  writeLabelTable(writer, sets);
  return writer.finish();
}

/** Throws ByteFormatError on bytes that are no label sets of a known version. */
export function decodeLabelSets(bytes: Uint8Array): Labels[] {
  const reader = new ByteReader(bytes);
  checkVersion(reader, labelSetsVersion, 'label sets');
  return readLabelTable(reader);
}
