/**
 * A target's metadata (HELP, TYPE, UNIT). Every scrape repeats it and it is rarely queried, so the lines are kept as
 * exposed and in order: a repeated line costs a comparison, and texts are decoded on demand.
 */
import { inputBytesMax } from '../../lib/base/index.ts';
import { ByteTable } from '../../lib/model/index.ts';
import { enlarged } from './enlarged.ts';
import { lineFeed, unescapeHelp, unescapeValue } from './exposition/ascii.ts';
import type { MetadataKind, MetadataLine } from './exposition/sink.ts';

export interface MetricMetadata {
  readonly family: string;
  /** `unknown` when no TYPE was exposed. */
  readonly type: string;
  readonly help: string;
  readonly unit: string;
}

/** Families a target may describe; what goes beyond is not remembered. */
const familiesMax = 100_000;
/** The same for their lines, as a share of what one input may take. */
const bytesShare = 1 / 8;
/** A family is forgotten when so many scrapes in a row didn't mention it. */
const scrapesRemembered = 10;
/** Outdated lines are removed when there are more than this many per family, plus a fixed allowance. */
const linesPerFamilyMax = 6;
const linesBesides = 100;

/** The fields of a family: its latest line of each kind, if any, and the last scrape that mentioned it. */
const Family = { help: 0, type: 1, unit: 2, lastScrape: 3, size: 4 } as const;
/** The fields of a line. */
const Line = {
  /** The family's number. */
  family: 0,
  /** Where its text begins. */
  textAt: 1,
  /** The line's kind, as an index of `Family`. */
  kind: 2,
  /** The number of the type that it declares; 0 for none. */
  type: 3,
  /** In which formats it was found to be well written, one bit each. */
  dialects: 4,
  size: 5,
} as const;
const none = -1;

const nothing = new Uint8Array(0);
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const noView = new DataView(nothing.buffer);

export class MetadataStore {
  #names: ByteTable;
  #families = new Int32Array(0);
  readonly #seed: number;
  #texts: ByteTable;
  #lines = new Int32Array(0);
  /** Texts of types, by their numbers. */
  readonly #types = [''];
  #scrape = 0;
  #dialect = 1;
  /** OpenMetrics escapes quotes in help texts; the text format does not. */
  #escapesQuotes = false;
  /** The line that is guessed to come next. */
  #expected = 0;
  /** See ExpositionSink. */
  toldType = '';
  #body: Uint8Array = nothing;
  #bodyView: DataView = noView;

  constructor(seed: number) {
    this.#seed = seed;
    this.#names = new ByteTable(seed);
    this.#texts = new ByteTable(seed);
  }

  get size(): number {
    return this.#names.size;
  }

  /** The total size of the metadata lines that are kept. */
  get bytes(): number {
    return this.#texts.keyBytes;
  }

  /** Starts an exposition; its format is a bit: what is well written in one may be a fault in another. */
  begin(dialect: number, escapesQuotes = false): void {
    this.#escapesQuotes = escapesQuotes;
    this.#dialect = dialect;
    this.#expected = 0;
  }

  /** See ExpositionSink. */
  toldEnd(body: Uint8Array, at: number): number {
    const line = this.#expected;
    if (line >= this.#texts.size || (this.#line(line, Line.dialects) & this.#dialect) === 0) return -1;
    if (body !== this.#body) {
      this.#body = body;
      this.#bodyView = new DataView(body.buffer, body.byteOffset, body.byteLength);
    }
    const end = this.#texts.matchEndIn(line, this.#bodyView, at);
    if (end < 0 || body[end] !== lineFeed) return -1;
    this.#note(line);
    this.toldType = this.#types[this.#line(line, Line.type)] as string;
    return end;
  }

  /** Remembers a metadata line; see ExpositionSink.metadata. */
  set(kind: MetadataKind, body: Uint8Array, line: MetadataLine): void {
    const known = this.#texts.find(body, line.start, line.end);
    if (known < 0 && this.bytes + line.end - line.start > inputBytesMax() * bytesShare) return;
    const family = this.#familyOf(body, line);
    if (family < 0) return;
    const id = known >= 0 ? known : this.#add(kind, family, body, line);
    const at = id * Line.size + Line.dialects;
    this.#lines[at] = (this.#lines[at] as number) | this.#dialect;
    this.#note(id);
  }

  #add(kind: MetadataKind, family: number, body: Uint8Array, line: MetadataLine): number {
    const { start, textStart, end } = line;
    const type = kind === 'type' ? this.#typeOf(decoder.decode(body.subarray(textStart, end))) : 0;
    const id = this.#texts.add(body, start, end);
    this.#lines = appended(this.#lines, id, [family, textStart - start, Family[kind], type, 0]);
    return id;
  }

  #typeOf(type: string): number {
    const known = this.#types.indexOf(type);
    return known >= 0 ? known : this.#types.push(type) - 1;
  }

  #line(id: number, part: number): number {
    return this.#lines[id * Line.size + part] as number;
  }

  #family(id: number, part: number): number {
    return this.#families[id * Family.size + part] as number;
  }

  /** See KnownLines. */
  rest(): void {
    this.#names.rest();
    this.#texts.rest();
  }

  /** See KnownLines. */
  lineOf(body: Uint8Array, start: number, end: number): number {
    return this.#texts.find(body, start, end);
  }

  lineEndIn(line: number, body: DataView, at: number): number {
    return this.#texts.matchEndIn(line, body, at);
  }

  #note(line: number): void {
    const at = this.#line(line, Line.family) * Family.size;
    this.#families[at + Family.lastScrape] = this.#scrape;
    this.#families[at + this.#line(line, Line.kind)] = line;
    this.#expected = line + 1;
  }

  /** -1 when there are too many. */
  #familyOf(body: Uint8Array, { nameStart, nameEnd }: MetadataLine): number {
    const known = this.#names.find(body, nameStart, nameEnd);
    if (known >= 0) return known;
    if (this.#names.size >= familiesMax) return -1;
    return this.#addFamily(body, nameStart, nameEnd, 0);
  }

  #addFamily(name: Uint8Array, start: number, end: number, lastScrape: number): number {
    const id = this.#names.add(name, start, end);
    this.#families = appended(this.#families, id, [none, none, none, lastScrape]);
    return id;
  }

  /** Ends a successful scrape: forgets what has not been mentioned for long. */
  scrapeDone(): void {
    const oldest = this.#scrape - scrapesRemembered;
    this.#scrape++;
    this.#body = nothing;
    this.#bodyView = noView;
    const isOvergrown = this.#texts.size > this.#names.size * linesPerFamilyMax + linesBesides;
    if (isOvergrown || this.#oldestMention() < oldest) this.#forget(oldest);
  }

  /** Whether the last scrape mentioned all that is known, so that another one like it changes nothing. */
  get isSettled(): boolean {
    return this.#oldestMention() >= this.#scrape - 1;
  }

  /** The last scrape of the family that was not mentioned for longest. */
  #oldestMention(): number {
    let oldest = this.#scrape;
    for (let id = 0; id < this.#names.size; id++)
      oldest = Math.min(oldest, this.#family(id, Family.lastScrape));
    return oldest;
  }

  /** Keeps the families that were mentioned since `oldest`, and their latest lines. */
  #forget(oldest: number): void {
    const [names, families, texts, lines] = [this.#names, this.#families, this.#texts, this.#lines];
    this.#names = new ByteTable(this.#seed);
    this.#texts = new ByteTable(this.#seed);
    this.#families = new Int32Array(0);
    this.#lines = new Int32Array(0);
    const familyIds = new Map<number, number>();
    for (let id = 0; id < names.size; id++) {
      const lastScrape = families[id * Family.size + Family.lastScrape] as number;
      if (lastScrape < oldest) continue;
      const name = names.key(id);
      familyIds.set(id, this.#addFamily(name, 0, name.length, lastScrape));
    }
    for (let id = 0; id < texts.size; id++) {
      const [oldFamily = 0, textAt = 0, kind = 0, ...rest] = lines.subarray(
        id * Line.size,
        (id + 1) * Line.size,
      );
      const family = familyIds.get(oldFamily);
      if (family === undefined || families[oldFamily * Family.size + kind] !== id) continue;
      const text = texts.key(id);
      const kept = this.#texts.add(text, 0, text.length);
      this.#lines = appended(this.#lines, kept, [family, textAt, kind, ...rest]);
      this.#families[family * Family.size + kind] = kept;
    }
  }

  /** All families, in the order in which they were first exposed. */
  list(): MetricMetadata[] {
    return Array.from({ length: this.size }, (_, id) => this.#describe(id));
  }

  #describe(id: number): MetricMetadata {
    const type = this.#text(id, Family.type);
    return {
      family: unescapeValue(decoder.decode(this.#names.key(id))),
      type: type === '' || type === 'untyped' ? 'unknown' : type,
      help: (this.#escapesQuotes ? unescapeValue : unescapeHelp)(this.#text(id, Family.help)),
      unit: this.#text(id, Family.unit),
    };
  }

  #text(family: number, kind: number): string {
    const line = this.#family(family, kind);
    if (line === none) return '';
    return decoder.decode(this.#texts.key(line).subarray(this.#line(line, Line.textAt)));
  }
}

/** The column with what number `id`, the next one, has; another one when it had to grow, by a quarter as most are complete soon. */
function appended(
  column: Int32Array<ArrayBuffer>,
  id: number,
  parts: readonly number[],
): Int32Array<ArrayBuffer> {
  const at = id * parts.length;
  const fits = at + parts.length <= column.length;
  const room = fits ? column : enlarged(column, Math.ceil((id + 8) * 1.25) * parts.length);
  room.set(parts, at);
  return room;
}
