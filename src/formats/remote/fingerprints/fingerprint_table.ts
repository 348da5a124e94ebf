import { fingerprintBytes } from './fingerprinter.ts';

const wordsPerFingerprint = fingerprintBytes / 4;

/** Finds the spellings of a series cache by their fingerprints. */
export class FingerprintTable {
  /** By spelling. All zero where it has none. */
  #words = new Int32Array(0);
  /** Open addressing: a spelling plus one, or 0. */
  #slots = new Int32Array(1);
  #size = 0;

  get heldBytes(): number {
    return this.#words.byteLength + this.#slots.byteLength;
  }

  has(spelling: number): boolean {
    const words = this.#words;
    const at = spelling * wordsPerFingerprint;
    return at < words.length && (words[at] !== 0 || words[at + 1] !== 0 || words[at + 2] !== 0);
  }

  /** The spelling with the fingerprint at `at`, or -1. Trying `guess` first saves two cache misses. */
  find(input: DataView, at: number, guess: number): number {
    if (guess * wordsPerFingerprint < this.#words.length && this.#matches(guess, input, at)) return guess;
    const slots = this.#slots;
    for (let slot = input.getInt32(at, true); ; slot++) {
      const spelling = (slots[slot & (slots.length - 1)] as number) - 1;
      if (spelling < 0 || this.#matches(spelling, input, at)) return spelling;
    }
  }

  /** The spelling must have none yet. */
  add(spelling: number, fingerprint: DataView): void {
    const at = spelling * wordsPerFingerprint;
    if (at >= this.#words.length) {
      const words = new Int32Array(Math.ceil(1.25 * spelling + 16) * wordsPerFingerprint);
      words.set(this.#words);
      this.#words = words;
    }
    for (let i = 0; i < wordsPerFingerprint; i++) this.#words[at + i] = fingerprint.getInt32(4 * i, true);
    if (2 * ++this.#size > this.#slots.length) {
      const former = this.#slots;
      this.#slots = new Int32Array(2 * former.length);
      for (const entry of former) if (entry > 0) this.#insert(entry - 1);
    }
    this.#insert(spelling);
  }

  #insert(spelling: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = (this.#words[spelling * wordsPerFingerprint] as number) & mask;
    while (slots[slot] !== 0) slot = (slot + 1) & mask;
    slots[slot] = spelling + 1;
  }

  #matches(spelling: number, input: DataView, at: number): boolean {
    const words = this.#words;
    const from = spelling * wordsPerFingerprint;
    return (
      words[from] === input.getInt32(at, true) &&
      words[from + 1] === input.getInt32(at + 4, true) &&
      words[from + 2] === input.getInt32(at + 8, true) &&
      words[from + 3] === input.getInt32(at + 12, true)
    );
  }
}
