/** Maps 32-bit hashes to positions in the caller's array, by open addressing. The caller compares the candidates. */
export class HashIndex {
  /** Pairs of a hash and a position plus one, which is 0 in a free pair. V8 allocates this first size in its heap. */
  #pairs = new Int32Array(16);
  #size = 0;
  #cursor = 0;

  /** The first position with this hash, or -1. */
  first(hash: number): number {
    this.#cursor = hash << 1;
    return this.next(hash);
  }

  /** Continues the search that `first` began. */
  next(hash: number): number {
    const pairs = this.#pairs;
    const mask = pairs.length - 1;
    for (let at = this.#cursor & mask; pairs[at + 1] !== 0; at = (at + 2) & mask) {
      if (pairs[at] !== hash) continue;
      this.#cursor = at + 2;
      return (pairs[at + 1] as number) - 1;
    }
    return -1;
  }

  /** Adds the next position, counting from 0. */
  push(hash: number): void {
    if (++this.#size * 3 > this.#pairs.length) this.#grow();
    this.#place(hash, this.#size);
  }

  #place(hash: number, entry: number): void {
    const pairs = this.#pairs;
    const mask = pairs.length - 1;
    let at = (hash << 1) & mask;
    while (pairs[at + 1] !== 0) at = (at + 2) & mask;
    pairs[at] = hash;
    pairs[at + 1] = entry;
  }

  #grow(): void {
    const old = this.#pairs;
    this.#pairs = new Int32Array(old.length * (old.length < 8192 ? 8 : 2));
    for (let at = 0; at < old.length; at += 2)
      if (old[at + 1] !== 0) this.#place(old[at] as number, old[at + 1] as number);
  }
}
