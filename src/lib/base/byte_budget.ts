/** A shared limit on bytes in use. A caller that needs more than is left must retry or fail. */
export class ByteBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Bytes that are taken. */
  get bytes(): number {
    return this.#bytes;
  }

  /** False if the bytes do not fit now; otherwise the caller must release them later. */
  take(bytes: number): boolean {
    // A request larger than the whole budget is admitted when nothing else is in use.
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) return false;
    this.#bytes += bytes;
    return true;
  }

  giveBack(bytes: number): void {
    this.#bytes -= bytes;
  }
}
