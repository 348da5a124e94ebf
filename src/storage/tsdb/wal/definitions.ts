/**
 * What series ids stand for, many at a time. Series that come together share most of their names and values, so each text
 * is written, and read, once: that is smaller, and several times as fast, as label sets one by one.
 * docs/formats/wal-frame.md draws it.
 */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../../lib/base/index.ts';
import { compareBytes, Labels } from '../../../lib/model/index.ts';
import { idMax } from './keys.ts';

/** Defines the series of an ID from this point on. */
export interface NewSeries {
  readonly id: number;
  readonly labels: Labels;
}

export function writeDefinitions(into: ByteWriter, series: readonly NewSeries[]): void {
  into.varint(series.length);
  if (series.length === 0) return;
  const numbers = new Map<string, number>();
  /** Offsets of the texts of all series, in order: looking one up is most of the work. */
  const numbered: number[] = [];
  let last: readonly string[] = [];
  for (const { labels } of series) {
    const { flat } = labels;
    for (let i = 0; i < flat.length; i++) {
      const text = flat[i] as string;
      const isAsLast = i < last.length && last[i] === text;
      let number = isAsLast ? numbered[numbered.length - last.length] : numbers.get(text);
      if (number === undefined) {
        number = numbers.size;
        numbers.set(text, number);
      }
      numbered.push(number);
    }
    last = flat;
  }
  into.varint(numbers.size);
  for (const text of numbers.keys()) into.text(text);
  let previous = 0;
  let at = 0;
  for (const { id, labels } of series) {
    into.varsint(id - previous);
    into.varint(labels.size);
    for (const end = at + labels.flat.length; at < end; at++) into.varint(numbered[at] as number);
    previous = id;
  }
}

/** Throws ByteFormatError, also for labels that are out of order, twice there or empty. */
export function readDefinitions(reader: ByteReader): NewSeries[] {
  const series: NewSeries[] = [];
  const count = reader.varint();
  if (count === 0) return series;
  const texts: string[] = [];
  // Ends with the bytes, as all loops here do.
  for (let left = reader.varint(); left > 0; left--) texts.push(reader.text());
  let id = 0;
  for (let left = count; left > 0; left--) {
    id += reader.varsint();
    if (!(id >= 1 && id <= idMax)) throw new ByteFormatError(`series id ${id}`);
    series.push({ id, labels: readNumbered(reader, texts) });
  }
  return series;
}

function readNumbered(reader: ByteReader, texts: readonly string[]): Labels {
  const flat: string[] = [];
  let previous: string | undefined;
  for (let left = reader.varint(); left > 0; left--) {
    const name = texts[reader.varint()];
    const value = texts[reader.varint()];
    if (name === undefined || value === undefined) throw new ByteFormatError('a label of no text');
    if (value === '') throw new ByteFormatError('a label without a value');
    if (previous !== undefined && compareBytes(previous, name) >= 0)
      throw new ByteFormatError('labels that are not in order');
    flat.push(name, value);
    previous = name;
  }
  return Labels.fromSortedFlat(flat);
}
