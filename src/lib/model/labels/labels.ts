/**
 * Label sets: sorted by name in UTF-8 byte order, names unique, no empty values (an empty value means the
 * label is absent). Immutable, so that one object can be shared by head, scrape cache and query.
 */
import { CodedError } from '../../base/index.ts';
import { fingerprintOf } from '../hashing/fingerprint.ts';
import { type Hash64, hashMod, hashToBigInt, xxHash64Words } from '../hashing/xxhash64.ts';
import { quoteGo } from '../text/quote.ts';
import { isValidLabelName, isValidMetricName } from './names.ts';

export const metricNameLabel = '__name__';

/** The labels that describe what a series measures. Functions and operators drop them. */
export const metadataLabels: ReadonlySet<string> = new Set([metricNameLabel, '__type__', '__unit__']);

export class DuplicateLabelError extends CodedError {
  override readonly name = 'DuplicateLabelError';
  constructor(label: string) {
    super('duplicate_label', `label name "${label}" is not unique`);
  }
}

/**
 * Orders strings by their UTF-8 bytes. UTF-16 code units sort alike except where a surrogate meets
 * U+E000..U+FFFF, which is the only case treated specially.
 */
export function compareBytes(a: string, b: string): number {
  if (a === b) return 0;
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    let x = a.charCodeAt(i);
    let y = b.charCodeAt(i);
    if (x === y) continue;
    if (x >= 0xd800 && y >= 0xd800) {
      // Moves surrogates (code points above U+FFFF) behind U+E000..U+FFFF.
      x = x >= 0xe000 ? x - 0x800 : x + 0x2000;
      y = y >= 0xe000 ? y - 0x800 : y + 0x2000;
    }
    return x < y ? -1 : 1;
  }
  return a.length < b.length ? -1 : 1;
}

/**
 * Concatenates all strings, then their lengths and their count. Unlike a separator, this is unambiguous for any
 * contents (parse it from the end), and ASCII labels stay at one byte per character in memory.
 */
function keyOf(flat: readonly string[]): string {
  let lengths = '';
  for (const text of flat) lengths += lengthMark(text.length);
  return flat.join('') + lengths + lengthMark(flat.length);
}

/** One character for lengths up to 239, otherwise decimal digits enclosed in U+00FF. */
function lengthMark(length: number): string {
  return length < 0xf0 ? String.fromCharCode(length) : `\xff${length}\xff`;
}

function labelNameText(name: string): string {
  return isValidLabelName(name, 'legacy') ? name : quoteGo(name);
}

export class Labels {
  static readonly empty: Labels = new Labels([]);

  /** `[name0, value0, name1, value1, ...]` in canonical order. */
  readonly flat: readonly string[];
  #hash: Hash64 | undefined;
  #key: string | undefined;
  #fingerprint: number | undefined;
  #cacheId = -1;
  /** The sort that last ranked this set, or 0, and its place in that order. */
  #ranking = 0;
  #rank = 0;

  private constructor(flat: readonly string[]) {
    this.flat = flat;
  }

  /**
   * `flat` must be in canonical form, and is not copied. An array filled by `push` may have up to twice the capacity
   * that it needs; a `slice` of it has no spare capacity.
   */
  static fromSortedFlat(flat: readonly string[]): Labels {
    return flat.length === 0 ? Labels.empty : new Labels(flat);
  }

  /** As `fromSortedFlat`, for a caller that has computed the fingerprint. Only the label cache passes an ID. */
  static withFingerprint(flat: readonly string[], fingerprint: number, cacheId = -1): Labels {
    const labels = new Labels(flat);
    labels.#fingerprint = fingerprint;
    labels.#cacheId = cacheId;
    return labels;
  }

  /** Sorts and drops empty values. Throws DuplicateLabelError when a name occurs twice. */
  static fromPairs(pairs: Iterable<readonly [string, string]>): Labels {
    const kept: (readonly [string, string])[] = [];
    for (const pair of pairs) if (pair[1] !== '') kept.push(pair);
    kept.sort((a, b) => compareBytes(a[0], b[0]));
    const flat: string[] = [];
    let previous: string | undefined;
    for (const [name, value] of kept) {
      if (name === previous) throw new DuplicateLabelError(name);
      previous = name;
      flat.push(name, value);
    }
    return Labels.fromSortedFlat(flat.slice());
  }

  static fromRecord(record: Readonly<Record<string, string>>): Labels {
    return Labels.fromPairs(Object.entries(record));
  }

  /** The number of labels. */
  get size(): number {
    return this.flat.length / 2;
  }

  /** The value of `name`, '' when absent. */
  get(name: string): string {
    const flat = this.flat;
    for (let i = 0; i < flat.length; i += 2) if (flat[i] === name) return flat[i + 1] as string;
    return '';
  }

  has(name: string): boolean {
    return this.get(name) !== '';
  }

  get metricName(): string {
    return this.get(metricNameLabel);
  }

  *[Symbol.iterator](): IterableIterator<[string, string]> {
    const flat = this.flat;
    for (let i = 0; i < flat.length; i += 2) yield [flat[i] as string, flat[i + 1] as string];
  }

  /** xxHash64 (seed 0) of name 0xff value 0xff ..., as Prometheus' stable hash. */
  hash(): bigint {
    return hashToBigInt(this.hashWords());
  }

  /** The same hash as two 32-bit words, for callers that must not pay for a bigint. */
  hashWords(): Hash64 {
    this.#hash ??= xxHash64Words(this.flat);
    return this.#hash;
  }

  /** The hash modulo a positive integer up to hashModulusMax: for placement. */
  hashMod(modulus: number): number {
    return hashMod(this.hashWords(), modulus);
  }

  /** A canonical string, equal exactly for equal label sets. It stays in memory with the set, so prefer LabelsMap for many. */
  key(): string {
    this.#key ??= keyOf(this.flat);
    return this.#key;
  }

  /** A hash for this thread's tables; see fingerprint.ts. */
  fingerprint(): number {
    this.#fingerprint ??= fingerprintOf(this.flat);
    return this.#fingerprint;
  }

  /** Meaningful only while `labelCache.has` the set. */
  get cacheId(): number {
    return this.#cacheId;
  }

  equals(other: Labels): boolean {
    if (this === other) return true;
    if (this.isRankedWith(other)) return this.#rank === other.#rank;
    const a = this.flat;
    const b = other.flat;
    if (a.length !== b.length) return false;
    for (let i = a.length - 1; i >= 0; i--) if (a[i] !== b[i]) return false;
    return true;
  }

  /** For sortByLabels: the ranks of one ranking must ascend with the labels, and be equal only for equal labels. */
  setRank(ranking: number, rank: number): void {
    this.#ranking = ranking;
    this.#rank = rank;
  }

  /** Positive. Comparable only among label sets that are ranked with each other. */
  get rank(): number {
    return this.#rank;
  }

  isRankedWith(other: Labels): boolean {
    return this.#ranking === other.#ranking && this.#ranking !== 0;
  }

  /** Orders as Prometheus does: pair by pair, then the shorter set first. */
  compare(other: Labels): number {
    if (this.isRankedWith(other)) return this.#rank - other.#rank;
    const a = this.flat;
    const b = other.flat;
    const shared = Math.min(a.length, b.length);
    for (let i = 0; i < shared; i++) {
      if (a[i] === b[i]) continue;
      const order = compareBytes(a[i] as string, b[i] as string);
      if (order !== 0) return order;
    }
    return a.length - b.length;
  }

  without(names: ReadonlySet<string>): Labels {
    return filtered(this, names, false);
  }

  keeping(names: ReadonlySet<string>): Labels {
    return filtered(this, names, true);
  }

  withoutMetricName(): Labels {
    return filtered(this, nameOnly, false);
  }

  /** Sets one label; '' deletes it. */
  with(name: string, value: string): Labels {
    const { flat } = this;
    let at = 0;
    while (at < flat.length && compareBytes(flat[at] as string, name) < 0) at += 2;
    const replaced = flat[at] === name ? 2 : 0;
    if (value === (replaced === 0 ? '' : flat[at + 1])) return this;
    return Labels.fromSortedFlat(
      value === '' ? flat.toSpliced(at, 2) : flat.toSpliced(at, replaced, name, value),
    );
  }

  toRecord(): Record<string, string> {
    return Object.fromEntries(this);
  }

  /** `name{a="b"}` as Prometheus shows a series; names that are not classic are quoted inside the braces. */
  toString(): string {
    const metric = this.metricName;
    const classicMetric = isValidMetricName(metric, 'legacy');
    const parts: string[] = [];
    if (metric !== '' && !classicMetric) parts.push(quoteGo(metric));
    for (const [name, value] of this) {
      if (name === metricNameLabel) continue;
      parts.push(`${labelNameText(name)}=${quoteGo(value)}`);
    }
    const head = classicMetric ? metric : '';
    return parts.length === 0 && head !== '' ? head : `${head}{${parts.join(', ')}}`;
  }
}

const nameOnly: ReadonlySet<string> = new Set([metricNameLabel]);
/** Results are collected here and then copied, so that they have no spare capacity. */
const scratch: string[] = [];

function filtered(labels: Labels, names: ReadonlySet<string>, keepsNamed: boolean): Labels {
  const { flat } = labels;
  let length = 0;
  for (let i = 0; i < flat.length; i += 2) {
    if (names.has(flat[i] as string) !== keepsNamed) continue;
    scratch[length++] = flat[i] as string;
    scratch[length++] = flat[i + 1] as string;
  }
  return length === flat.length ? labels : Labels.fromSortedFlat(scratch.slice(0, length));
}

/** Edits a label set; setting '' deletes. */
export class LabelsBuilder {
  readonly #values = new Map<string, string>();

  constructor({ flat }: Labels = Labels.empty) {
    for (let i = 0; i < flat.length; i += 2) this.#values.set(flat[i] as string, flat[i + 1] as string);
  }

  get size(): number {
    return this.#values.size;
  }

  get(name: string): string {
    return this.#values.get(name) ?? '';
  }

  set(name: string, value: string): this {
    if (value === '') this.#values.delete(name);
    else this.#values.set(name, value);
    return this;
  }

  delete(name: string): this {
    this.#values.delete(name);
    return this;
  }

  entries(): IterableIterator<[string, string]> {
    return this.#values.entries();
  }

  labels(): Labels {
    return Labels.fromPairs(this.#values);
  }
}

/** Identifies a series' redundant sender while it is routed to the shard owner. Not stored or used for placement. */
export const senderLabel = '__torchring_sender__';
