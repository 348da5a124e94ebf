/** Cuts a remote write 2.0 request. Each part gets only the symbols that it uses, so its references are renumbered. */
import { ProtoReader } from '../proto_reader.ts';
import type { ProtoWriter } from '../proto_writer.ts';
import { checkSymbolCount } from '../symbol_cache.ts';
import { type PartChoice, PartRanges, type Parts } from './parts.ts';
import { SentLabels } from './sent_labels.ts';

// Tags: number * 8 + wire type.
const requestSymbol = 0x22;
const requestSeries = 0x2a;
const requestFields = [4, 5];
const labelRefs = 0x0a;
const labelRef = 0x08;
const seriesExemplar = 0x22;
const seriesMetadata = 0x2a;
const metadataHelp = 0x18;
const metadataUnit = 0x20;

/** Throws RemoteRequestError: `message_malformed`, `request_too_large`. */
export function cutWrite2(request: Uint8Array, choice: PartChoice): Parts {
  const reader = new ProtoReader(request);
  const symbols = new Symbols(reader);
  const series = new SeriesParts(reader, symbols, choice);
  const ranges = new PartRanges();
  reader.seek(0);
  for (const end = reader.length; reader.at < end;) {
    const start = reader.at;
    const tag = reader.tag(end);
    if (tag === requestSeries) ranges.add(series.partOf(reader.window(end)), start, reader.at);
    else reader.skip(tag, end);
  }
  const renumbering = new Renumbering(reader, symbols);
  return ranges.finish(request, (into, own) => renumbering.writePart(into, own));
}

class Symbols {
  readonly starts: number[] = [];
  readonly ends: number[] = [];

  constructor(reader: ProtoReader) {
    for (const end = reader.length; reader.at < end;) {
      const tag = reader.tag(end);
      if (tag === requestSymbol) {
        checkSymbolCount(this.starts.length);
        const symbolEnd = reader.window(end);
        this.starts.push(reader.at);
        this.ends.push(symbolEnd);
        reader.seek(symbolEnd);
      } else if (tag === requestSeries) reader.skip(tag, end);
      else reader.skipUnknown(tag, end, requestFields);
    }
  }
}

class SeriesParts {
  readonly #reader: ProtoReader;
  readonly #symbols: Symbols;
  readonly #choice: PartChoice;
  readonly #labels: SentLabels;
  /** The reference to the name whose value comes next, or -1. */
  #name = -1;

  constructor(reader: ProtoReader, symbols: Symbols, choice: PartChoice) {
    this.#reader = reader;
    this.#symbols = symbols;
    this.#choice = choice;
    this.#labels = new SentLabels(reader.view);
  }

  /** Reads the series at the cursor. */
  partOf(end: number): number {
    const reader = this.#reader;
    const labels = this.#labels;
    labels.clear();
    this.#name = -1;
    while (reader.at < end) {
      const tag = reader.tag(end);
      if (tag === labelRefs)
        for (const listEnd = reader.window(end); reader.at < listEnd;) this.#readRef(listEnd);
      else if (tag === labelRef) this.#readRef(end);
      else reader.skip(tag, end);
    }
    return this.#choice.ofTarget(labels.job, labels.instance) ?? this.#choice.ofSeries(labels);
  }

  /** A missing symbol counts as empty here. The worker that decodes the series refuses it. */
  #readRef(end: number): void {
    const ref = this.#reader.unsigned(end);
    const name = this.#name;
    this.#name = name < 0 ? ref : -1;
    const { starts, ends } = this.#symbols;
    if (name >= 0) this.#labels.add(starts[name] ?? 0, ends[name] ?? 0, starts[ref] ?? 0, ends[ref] ?? 0);
  }
}

class Renumbering {
  readonly #reader: ProtoReader;
  readonly #symbols: Symbols;
  /** By the request's reference: that in the current part, or -1. */
  readonly #numbers: Int32Array;
  /** The request's references, in the order of the current part. */
  #used: number[] = [];

  constructor(reader: ProtoReader, symbols: Symbols) {
    this.#reader = reader;
    this.#symbols = symbols;
    this.#numbers = new Int32Array(symbols.starts.length).fill(-1);
  }

  writePart(into: ProtoWriter, ranges: readonly number[]): void {
    const reader = this.#reader;
    const { starts, ends } = this.#symbols;
    // An omitted reference is 0, so that symbol keeps its place.
    this.#numberOf(0);
    for (let at = 0; at < ranges.length; at += 2) {
      const end = ranges[at + 1] as number;
      for (reader.seek(ranges[at] as number); reader.at < end;)
        this.#writeMessage(into, reader.tag(end), reader.window(end), 'series');
    }
    for (const ref of this.#used) {
      const opened = into.open(requestSymbol);
      into.copyFrom(reader.view, starts[ref] as number, ends[ref] as number);
      into.close(opened);
      this.#numbers[ref] = -1;
    }
    this.#used = [];
  }

  #writeMessage(
    into: ProtoWriter,
    ownTag: number,
    end: number,
    kind: 'series' | 'exemplar' | 'metadata',
  ): void {
    const reader = this.#reader;
    const opened = into.open(ownTag);
    while (reader.at < end) {
      const start = reader.at;
      const tag = reader.tag(end);
      if (kind === 'metadata' ? tag === metadataHelp || tag === metadataUnit : tag === labelRef) {
        into.varint(tag);
        this.#writeRef(into, end);
      } else if (kind !== 'metadata' && tag === labelRefs) this.#writeRefs(into, reader.window(end));
      else if (kind === 'series' && (tag === seriesExemplar || tag === seriesMetadata))
        this.#writeMessage(into, tag, reader.window(end), tag === seriesExemplar ? 'exemplar' : 'metadata');
      else {
        reader.skip(tag, end);
        into.copyFrom(reader.view, start, reader.at);
      }
    }
    into.close(opened);
  }

  #writeRefs(into: ProtoWriter, end: number): void {
    const opened = into.open(labelRefs);
    while (this.#reader.at < end) this.#writeRef(into, end);
    into.close(opened);
  }

  #writeRef(into: ProtoWriter, end: number): void {
    into.varint(this.#numberOf(Math.min(this.#reader.unsigned(end), Number.MAX_SAFE_INTEGER)));
  }

  /** A reference beyond the request's symbols stays as it is, which is beyond those of the part too. */
  #numberOf(ref: number): number {
    if (ref >= this.#numbers.length) return ref;
    if (this.#numbers[ref] === -1) this.#numbers[ref] = this.#used.push(ref) - 1;
    return this.#numbers[ref] as number;
  }
}
