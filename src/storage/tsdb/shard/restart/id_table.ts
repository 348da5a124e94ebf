/**
 * Head references by WAL series ID. IDs only grow while series come and go, so live IDs form dense ranges with wide
 * gaps: small pages in a map, with the last one cached.
 */
const pageBits = 6;
const pageMask = (1 << pageBits) - 1;
const noPage = -1;
/** The fields of a page's run. */
const Run = { from: 0, length: 1, firstValue: 2, size: 3 } as const;

export class IdTable {
  /** The offset of each page in `#values`. */
  readonly #pages = new Map<number, number>();
  /** The pages in the order of their offsets. Senders repeat that order, which saves most lookups. */
  readonly #numbers: number[] = [];
  /** For each page, a run of consecutive IDs with consecutive values. Most IDs are in one, and need no read of the page. */
  readonly #runs: number[] = [];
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
    const runs = this.#runs;
    for (let i = 0; i < count; ) {
      const number = (ids[i] as number) >>> pageBits;
      const offset = this.#offsetOf(number);
      if (offset === noPage) return i;
      const run = (offset >> pageBits) * Run.size;
      const from = runs[run + Run.from] as number;
      const to = from + (runs[run + Run.length] as number);
      const shift = (runs[run + Run.firstValue] as number) - from;
      for (; i < count && (ids[i] as number) >>> pageBits === number; i++) {
        const at = (ids[i] as number) & pageMask;
        const value = at >= from && at < to ? at + shift : (this.#values[offset + at] as number);
        if (value === this.#absent) return i;
        ids[i] = value;
      }
    }
    return count;
  }

  set(id: number, value: number): void {
    const at = id & pageMask;
    const runs = this.#runs;
    if (this.#offsetOf(id >>> pageBits) === noPage) {
      this.#addPage();
      runs.push(at, 0, value);
    }
    this.#values[this.#offset + at] = value;
    const run = (this.#offset >> pageBits) * Run.size;
    const step = at - (runs[run + Run.from] as number);
    if (step >= 0 && step <= (runs[run + Run.length] as number))
      runs[run + Run.length] = value === (runs[run + Run.firstValue] as number) + step ? step + 1 : step;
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
