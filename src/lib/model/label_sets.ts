/**
 * Stores label sets in about 40 bytes each, where objects take 300. Series caches mostly need IDs, so labels are
 * decoded on demand.
 */
import { ByteReader, ByteWriter } from '../base/index.ts';
import { ByteTable } from './byte_table.ts';
import { Labels } from './labels.ts';

/** Label sets by index. An array satisfies this too. */
export interface LabelSets extends Iterable<Labels> {
  readonly length: number;
  at(place: number): Labels | undefined;
}

/** The label sets of a list of IDs, decoded on each access. */
export class NumberedLabelSets implements LabelSets {
  readonly #numbers: Int32Array | Uint32Array;
  readonly #of: (number: number) => Labels;

  constructor(numbers: Int32Array | Uint32Array, of: (number: number) => Labels) {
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

/** Gives label sets dense numbers, which they keep. */
export class LabelSetTable {
  /** By the numbers of their texts, as varints. */
  readonly #sets: ByteTable;
  readonly #texts: string[] = [];
  /** By text; only there while sets are added. */
  #numbers: Map<string, number> | undefined;

  /** `seed`: see ByteTable. */
  constructor(seed: number) {
    this.#sets = new ByteTable(seed);
  }

  get size(): number {
    return this.#sets.size;
  }

  /** The number of a label set; that of a new one is the former size. */
  add(labels: Labels): number {
    this.#numbers ??= new Map(this.#texts.map((text, number) => [text, number]));
    work.reset();
    for (const text of labels.flat) {
      let number = this.#numbers.get(text);
      if (number === undefined) {
        number = this.#texts.push(text) - 1;
        this.#numbers.set(text, number);
      }
      work.varint(number);
    }
    const known = this.#sets.find(work.bytes, 0, work.length);
    return known >= 0 ? known : this.#sets.add(work.bytes, 0, work.length);
  }

  /** A new object each time. */
  get(number: number): Labels {
    const reader = new ByteReader(this.#sets.key(number));
    const flat: string[] = [];
    while (reader.remaining > 0) flat.push(this.#texts[reader.varint()] as string);
    return Labels.fromSortedFlat(flat);
  }

  /** Frees the memory that only `add` needs; it is rebuilt on demand. */
  rest(): void {
    this.#numbers = undefined;
    this.#sets.rest();
  }
}
