/**
 * Stores label sets in about 40 bytes each, where objects take 300. Series caches mostly need IDs, so labels are
 * decoded on demand.
 */
import { ByteWriter } from '../../base/index.ts';
import { ByteTable } from '../hashing/byte_table.ts';
import { Labels } from './labels.ts';

/** The shards of series under one number of shards and one set of placement rules. */
export interface SeriesPlacement {
  readonly shards: number;
  /** The table version of the rules. */
  readonly since: number;
  shardOf(labels: Labels): number;
}

/** Label sets by index. An array satisfies this too. */
export interface LabelSets extends Iterable<Labels> {
  readonly length: number;
  at(place: number): Labels | undefined;
  /** The shard of each set, if its sender has them cached. The batch's `storeRefs` are then those of these shards. */
  readonly placed?: { readonly by: SeriesPlacement; readonly shards: Int32Array } | undefined;
  /** No later batch has this object, so nothing is worth caching by it. */
  readonly isTransient?: boolean | undefined;
}

/** The label sets of a list of IDs, decoded on each access. */
export class NumberedLabelSets implements LabelSets {
  readonly #numbers: Int32Array | Uint32Array;
  readonly #of: (number: number) => Labels;
  readonly placed: LabelSets['placed'];
  readonly isTransient: boolean | undefined;

  constructor(
    numbers: Int32Array | Uint32Array,
    of: (number: number) => Labels,
    hints?: Pick<LabelSets, 'placed' | 'isTransient'>,
  ) {
    this.placed = hints?.placed;
    this.isTransient = hints?.isTransient;
    this.#numbers = numbers;
    this.#of = of;
  }

  get length(): number {
    return this.#numbers.length;
  }

  at(place: number): Labels | undefined {
    const number = this.#numbers[place];
    return number === undefined ? undefined : this.#of(number);
  }

  *[Symbol.iterator](): IterableIterator<Labels> {
    for (const number of this.#numbers) yield this.#of(number);
  }
}

/** Calls are synchronous, so all tables of a thread share it. */
const work = new ByteWriter(64);
/** A string's header, and its entries in a list and a map. */
const textOverheadBytes = 72;

/** Returns an equal string that is held anyway, or else its argument. */
export type SharedText = (text: string) => string;

/** Gives label sets dense numbers, which they keep. */
export class LabelSetTable {
  /** By the numbers of their texts, as varints. */
  readonly #sets: ByteTable;
  readonly #texts: string[] = [];
  readonly #sharedText: SharedText | undefined;
  /** By text; only there while sets are added. */
  #numbers: Map<string, number> | undefined;
  #textBytes = 0;
  /** The numbers of the last set's texts. The next set mostly has the same, which saves looking them up. */
  readonly #recent: number[] = [];

  /** `seed`: see ByteTable. */
  constructor(seed: number, sharedText?: SharedText) {
    this.#sharedText = sharedText;
    this.#sets = new ByteTable(seed);
  }

  get size(): number {
    return this.#sets.size;
  }

  /** An estimate. */
  get heldBytes(): number {
    return this.#sets.heldBytes + this.#textBytes;
  }

  /** The number of a label set, or -1. */
  find(labels: Labels): number {
    return this.#encode(labels, false) ? this.#sets.find(work.bytes, 0, work.length) : -1;
  }

  /** The number of a label set; that of a new one is the former size. */
  add(labels: Labels): number {
    this.#encode(labels, true);
    const known = this.#sets.find(work.bytes, 0, work.length);
    return known >= 0 ? known : this.#sets.add(work.bytes, 0, work.length);
  }

  /** Writes the key into `work`. False if a text has no number. */
  #encode({ flat }: Labels, addsTexts: boolean): boolean {
    this.#numbers ??= new Map(this.#texts.map((text, number) => [text, number]));
    work.reset();
    const recent = this.#recent;
    for (let i = 0; i < flat.length; i++) {
      const text = flat[i] as string;
      const isRecent = i < recent.length && this.#texts[recent[i] as number] === text;
      let number = isRecent ? recent[i] : this.#numbers.get(text);
      if (number === undefined) {
        if (!addsTexts) return false;
        const kept = this.#sharedText?.(text) ?? text;
        number = this.#texts.push(kept) - 1;
        this.#numbers.set(kept, number);
        this.#textBytes += textOverheadBytes + text.length;
      }
      recent[i] = number;
      work.varint(number);
    }
    return true;
  }

  /** A new object each time. */
  get(number: number): Labels {
    const sets = this.#sets;
    const { bytes } = sets;
    const flat: string[] = [];
    for (let at = sets.startOf(number), end = sets.startOf(number + 1); at < end;) {
      let text = 0;
      for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
        byte = bytes[at++] as number;
        text |= (byte & 0x7f) << shift;
      }
      flat.push(this.#texts[text] as string);
    }
    return Labels.fromSortedFlat(flat);
  }

  /** Frees the memory that only `add` needs; it is rebuilt on demand. */
  rest(): void {
    this.#numbers = undefined;
    this.#sets.rest();
  }
}
