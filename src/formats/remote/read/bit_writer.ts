/** Writes bits most significant first, as in Prometheus' chunks. */
const bytesMin = 128;

export class BitWriter {
  #bytes = new Uint8Array(bytesMin);
  #view = new DataView(this.#bytes.buffer);
  /** The bytes before the next word. */
  #length = 0;
  /** The next word, filled from its top, and its number of bits: less than 32. */
  #word = 0;
  #filled = 0;

  reset(): void {
    this.#length = 0;
    this.#word = 0;
    this.#filled = 0;
  }

  finish(): Uint8Array<ArrayBuffer> {
    this.#view.setInt32(this.#length, this.#word);
    return this.#bytes.slice(0, this.#length + ((this.#filled + 7) >>> 3));
  }

  /** The lowest `count` bits of `value`, at most 32. */
  bits(value: number, count: number): void {
    if (count === 0) return;
    const filled = this.#filled;
    const atTop = value << (32 - count);
    this.#word |= atTop >>> filled;
    this.#filled = (filled + count) & 31;
    if (filled + count < 32) return;
    this.#view.setInt32(this.#length, this.#word);
    this.#word = filled === 0 ? 0 : atTop << (32 - filled);
    this.#length += 4;
    if (this.#length + 4 > this.#bytes.length) this.#grow();
  }

  /** Writes the first `count` codes without a branch for each. A code has up to 24 bits at its top, and their number in its lowest byte. */
  codes(codes: Int32Array, count: number): void {
    while (this.#length + 3 * count + 8 > this.#bytes.length) this.#grow();
    const view = this.#view;
    let length = this.#length;
    let word = this.#word;
    let filled = this.#filled;
    for (let i = 0; i < count; i++) {
      const code = codes[i] as number;
      view.setInt32(length, word);
      length += filled >> 3;
      word = (word << (filled & 24)) | ((code & ~0xff) >>> (filled & 7));
      filled = (filled & 7) + (code & 0xff);
    }
    this.#length = length;
    this.#word = word;
    this.#filled = filled;
  }

  /** The lowest `count` bits of 64. */
  wide(low: number, high: number, count: number): void {
    if (count > 32) {
      this.bits(high, count - 32);
      this.bits(low, 32);
    } else this.bits(low, count);
  }

  /** A whole number in `count` bits, two's complement; 33 to 64 of them. */
  integer(value: number, count: number): void {
    this.wide(value >>> 0, Math.floor(value / 0x1_0000_0000), count);
  }

  #grow(): void {
    const grown = new Uint8Array(this.#bytes.length * 2);
    grown.set(this.#bytes);
    this.#bytes = grown;
    this.#view = new DataView(grown.buffer);
  }
}
