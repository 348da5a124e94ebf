/**
 * A fingerprint stands for the label fields of a remote write 1.0 series on their way to the worker that has them cached. It is
 * their SipHash-1-3 of 128 bits (Aumasson and Bernstein, "SipHash: a fast short-input PRF", 2012) under a key of that
 * worker, so no sender can make two series collide.
 */

export const fingerprintBytes = 16;
const wordBytes = 8;
const blockBytes = 4 * wordBytes;
const finalRounds = 3;

/**
 * SipHash's four words. V8 compiles BigInt arithmetic to machine words only while no BigInt is passed to a function or carried
 * to a loop's next turn. Otherwise it allocates each, which takes eight times as long.
 */
const state = new DataView(new ArrayBuffer(4 * wordBytes));
/** The input's last word, then zeros: a final round is the same as absorbing a zero. */
const ending = new DataView(new ArrayBuffer((1 + finalRounds) * wordBytes));

/** One round for each word. */
function absorb(input: DataView, start: number, end: number): void {
  for (let at = start; at < end; at += wordBytes) {
    const word = input.getBigUint64(at, true);
    let b = state.getBigUint64(8, true);
    let d = BigInt.asUintN(64, state.getBigUint64(24, true) ^ word);
    let a = BigInt.asUintN(64, state.getBigUint64(0, true) + b);
    let c = BigInt.asUintN(64, state.getBigUint64(16, true) + d);
    b = BigInt.asUintN(64, ((b << 13n) | (b >> 51n)) ^ a);
    d = BigInt.asUintN(64, ((d << 16n) | (d >> 48n)) ^ c);
    a = BigInt.asUintN(64, ((a << 32n) | (a >> 32n)) + d);
    c = BigInt.asUintN(64, c + b);
    state.setBigUint64(0, BigInt.asUintN(64, a ^ word), true);
    state.setBigUint64(8, BigInt.asUintN(64, ((b << 17n) | (b >> 47n)) ^ c), true);
    state.setBigUint64(16, BigInt.asUintN(64, (c << 32n) | (c >> 32n)), true);
    state.setBigUint64(24, BigInt.asUintN(64, ((d << 21n) | (d >> 43n)) ^ a), true);
  }
}

/** As `absorb`, for whole blocks. The words stay in registers for four rounds, which saves over a quarter of the time. */
function absorbBlocks(input: DataView, start: number, end: number): void {
  for (let at = start; at < end; at += blockBytes) {
    let a = state.getBigUint64(0, true);
    let b = state.getBigUint64(8, true);
    let c = state.getBigUint64(16, true);
    let d = state.getBigUint64(24, true);

    let word = input.getBigUint64(at, true);
    d = BigInt.asUintN(64, d ^ word);
    a = BigInt.asUintN(64, a + b);
    c = BigInt.asUintN(64, c + d);
    b = BigInt.asUintN(64, ((b << 13n) | (b >> 51n)) ^ a);
    d = BigInt.asUintN(64, ((d << 16n) | (d >> 48n)) ^ c);
    a = BigInt.asUintN(64, ((a << 32n) | (a >> 32n)) + d);
    c = BigInt.asUintN(64, c + b);
    b = BigInt.asUintN(64, ((b << 17n) | (b >> 47n)) ^ c);
    c = BigInt.asUintN(64, (c << 32n) | (c >> 32n));
    d = BigInt.asUintN(64, ((d << 21n) | (d >> 43n)) ^ a);
    a = BigInt.asUintN(64, a ^ word);

    word = input.getBigUint64(at + wordBytes, true);
    d = BigInt.asUintN(64, d ^ word);
    a = BigInt.asUintN(64, a + b);
    c = BigInt.asUintN(64, c + d);
    b = BigInt.asUintN(64, ((b << 13n) | (b >> 51n)) ^ a);
    d = BigInt.asUintN(64, ((d << 16n) | (d >> 48n)) ^ c);
    a = BigInt.asUintN(64, ((a << 32n) | (a >> 32n)) + d);
    c = BigInt.asUintN(64, c + b);
    b = BigInt.asUintN(64, ((b << 17n) | (b >> 47n)) ^ c);
    c = BigInt.asUintN(64, (c << 32n) | (c >> 32n));
    d = BigInt.asUintN(64, ((d << 21n) | (d >> 43n)) ^ a);
    a = BigInt.asUintN(64, a ^ word);

    word = input.getBigUint64(at + 2 * wordBytes, true);
    d = BigInt.asUintN(64, d ^ word);
    a = BigInt.asUintN(64, a + b);
    c = BigInt.asUintN(64, c + d);
    b = BigInt.asUintN(64, ((b << 13n) | (b >> 51n)) ^ a);
    d = BigInt.asUintN(64, ((d << 16n) | (d >> 48n)) ^ c);
    a = BigInt.asUintN(64, ((a << 32n) | (a >> 32n)) + d);
    c = BigInt.asUintN(64, c + b);
    b = BigInt.asUintN(64, ((b << 17n) | (b >> 47n)) ^ c);
    c = BigInt.asUintN(64, (c << 32n) | (c >> 32n));
    d = BigInt.asUintN(64, ((d << 21n) | (d >> 43n)) ^ a);
    a = BigInt.asUintN(64, a ^ word);

    word = input.getBigUint64(at + 3 * wordBytes, true);
    d = BigInt.asUintN(64, d ^ word);
    a = BigInt.asUintN(64, a + b);
    c = BigInt.asUintN(64, c + d);
    b = BigInt.asUintN(64, ((b << 13n) | (b >> 51n)) ^ a);
    d = BigInt.asUintN(64, ((d << 16n) | (d >> 48n)) ^ c);
    a = BigInt.asUintN(64, ((a << 32n) | (a >> 32n)) + d);
    c = BigInt.asUintN(64, c + b);
    b = BigInt.asUintN(64, ((b << 17n) | (b >> 47n)) ^ c);
    c = BigInt.asUintN(64, (c << 32n) | (c >> 32n));
    d = BigInt.asUintN(64, ((d << 21n) | (d >> 43n)) ^ a);
    a = BigInt.asUintN(64, a ^ word);

    state.setBigUint64(0, a, true);
    state.setBigUint64(8, b, true);
    state.setBigUint64(16, c, true);
    state.setBigUint64(24, d, true);
  }
}

/** Computes one half of the result. `mark` is added to the state's word at `markAt` first. */
function squeeze(markAt: number, mark: number, result: DataView, at: number): void {
  state.setInt32(markAt, state.getInt32(markAt, true) ^ mark, true);
  absorb(ending, wordBytes, (1 + finalRounds) * wordBytes);
  const first = state.getBigUint64(0, true) ^ state.getBigUint64(8, true);
  const second = state.getBigUint64(16, true) ^ state.getBigUint64(24, true);
  result.setBigUint64(at, BigInt.asUintN(64, first ^ second), true);
}

/** The specification's constants, with the mark of a 128-bit result. */
const initialWords = [
  0x736f6d6570736575n,
  0x646f72616e646f6dn ^ 0xeen,
  0x6c7967656e657261n,
  0x7465646279746573n,
];

export class Fingerprinter {
  /** The last fingerprint. */
  readonly result: DataView = new DataView(new ArrayBuffer(fingerprintBytes));
  readonly #initial = new DataView(new ArrayBuffer(state.byteLength));

  /** `key` has 16 bytes. */
  constructor(key: Uint8Array) {
    const view = new DataView(key.buffer, key.byteOffset, key.length);
    for (const [i, word] of initialWords.entries())
      this.#initial.setBigUint64(i * wordBytes, word ^ view.getBigUint64((i % 2) * wordBytes, true), true);
  }

  take(input: DataView, start: number, end: number): void {
    for (let at = 0; at < 4 * wordBytes; at += wordBytes)
      state.setBigUint64(at, this.#initial.getBigUint64(at, true), true);
    const restAt = end - ((end - start) % wordBytes);
    const blocksEnd = end - ((end - start) % blockBytes);
    absorbBlocks(input, start, blocksEnd);
    absorb(input, blocksEnd, restAt);
    ending.setFloat64(0, 0);
    for (let at = restAt; at < end; at++) ending.setUint8(at - restAt, input.getUint8(at));
    ending.setUint8(wordBytes - 1, end - start);
    absorb(ending, 0, wordBytes);
    squeeze(2 * wordBytes, 0xee, this.result, 0);
    squeeze(wordBytes, 0xdd, this.result, wordBytes);
  }
}
