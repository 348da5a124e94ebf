/** The live keys of a WAL segment. Keys end in a counter, so a shard's records are usually one span. */
import { ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import type { KeyRange } from '../engine.ts';

/** A key range in Latin-1 strings, which sort as the bytes do. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

export const keyText = (key: Uint8Array): string => String.fromCharCode(...key);
const keyBytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
export const spanOf = ({ from, to }: KeyRange): Span => ({ from: keyText(from), to: keyText(to) });
export const rangeOf = ({ from, to }: Span): KeyRange => ({ from: keyBytes(from), to: keyBytes(to) });

/** The shard and the kind of a key. */
export const prefixOf = (key: Uint8Array): number =>
  ((key[0] as number) << 16) | ((key[1] as number) << 8) | (key[2] as number);

export class KeySpans {
  readonly #spans: Span[];
  /** The latest span of each shard and kind of key. */
  readonly #growing = new Map<number, KeyRange>();

  constructor(spans: Span[] = []) {
    this.#spans = spans;
  }

  /** Throws ByteFormatError. */
  static decode(bytes: Uint8Array): KeySpans {
    const reader = new ByteReader(bytes);
    const spans: Span[] = [];
    for (let left = reader.varint(); left > 0; left--)
      spans.push(spanOf({ from: reader.block(), to: reader.block() }));
    return new KeySpans(spans);
  }

  encode(): ByteWriter {
    const writer = new ByteWriter();
    const { all } = this;
    writer.varint(all.length);
    for (const { from, to } of all) {
      for (const text of [from, to]) {
        writer.varint(text.length);
        for (let i = 0; i < text.length; i++) writer.u8(text.charCodeAt(i));
      }
    }
    return writer;
  }

  get all(): readonly Span[] {
    return this.#growing.size === 0
      ? this.#spans
      : [...this.#spans, ...Array.from(this.#growing.values(), spanOf)];
  }

  add(key: Uint8Array): void {
    const prefix = prefixOf(key);
    let range = this.#growing.get(prefix);
    if (range === undefined || !isSame(range.to, key)) {
      if (range !== undefined) this.#spans.push(spanOf(range));
      range = { from: new Uint8Array(key), to: new Uint8Array(key) };
      this.#growing.set(prefix, range);
    }
    increment(range.to);
  }

  within({ from, to }: Span): Span[] {
    return this.all
      .filter((span) => span.from < to && span.to > from && from < to)
      .map((span) => ({ from: span.from > from ? span.from : from, to: span.to < to ? span.to : to }));
  }

  without(removed: readonly Span[]): KeySpans {
    let spans = [...this.all];
    for (const { from, to } of removed) {
      const rest: Span[] = [];
      for (const span of spans) {
        if (span.from < from) rest.push(span.to <= from ? span : { from: span.from, to: from });
        if (span.to > to) rest.push(span.from >= to ? span : { from: to, to: span.to });
      }
      spans = rest;
    }
    return new KeySpans(spans);
  }
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return a.length === b.length;
}

function increment(key: Uint8Array): void {
  for (let i = key.length - 1; i >= 0; i--) {
    key[i] = (key[i] as number) + 1;
    if (key[i] !== 0) return;
  }
}
