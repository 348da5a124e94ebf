/**
 * Head references by WAL series ID. IDs only grow while series come and go, so live IDs form dense ranges with wide
 * gaps: small pages in a map, with the last one cached.
 */
const pageBits = 6;
const pageMask = (1 << pageBits) - 1;
const noPage = -1;

export class IdTable {
  /** The offset of each page in `#values`. */
  readonly #pages = new Map<number, number>();
  /** The pages in the order of their offsets. Senders repeat that order, which saves most lookups. */
  readonly #numbers: number[] = [];
  readonly #absent: number;
  #values = new Int32Array(0);
  #number = -1;
  #offset = noPage;

  /** `absent` stands for every id that was not set. */
  constructor(absent: number) {
    this.#absent = absent;
  }

  get(id: number): number {
    const offset = this.#offsetOf(id >>> pageBits);
    return offset === noPage ? this.#absent : (this.#values[offset + (id & pageMask)] as number);
  }

  /** Replaces IDs by their values, up to the first absent one. Returns how many it has replaced. */
  translate(ids: Uint32Array, count: number): number {
    const values = this.#values;
    const absent = this.#absent;
    for (let i = 0, number = -1, offset = noPage; i < count; i++) {
      const id = ids[i] as number;
      if (id >>> pageBits !== number) {
        number = id >>> pageBits;
        offset = this.#offsetOf(number);
      }
      const value = offset === noPage ? absent : (values[offset + (id & pageMask)] as number);
      if (value === absent) return i;
      ids[i] = value;
    }
    return count;
  }

  set(id: number, value: number): void {
    if (this.#offsetOf(id >>> pageBits) === noPage) this.#addPage();
    this.#values[this.#offset + (id & pageMask)] = value;
  }

  #addPage(): void {
    const count = this.#pages.size;
    this.#offset = count << pageBits;
    this.#numbers.push(this.#number);
    this.#pages.set(this.#number, this.#offset);
    if (this.#offset < this.#values.length) return;
    const grown = new Int32Array((count + (count >>> 1) + 1) << pageBits).fill(this.#absent, this.#offset);
    grown.set(this.#values);
    this.#values = grown;
  }

  #offsetOf(number: number): number {
    if (number === this.#number) return this.#offset;
    this.#number = number;
    const next = (this.#offset >> pageBits) + 1;
    this.#offset = this.#numbers[next] === number ? next << pageBits : (this.#pages.get(number) ?? noPage);
    return this.#offset;
  }
}
