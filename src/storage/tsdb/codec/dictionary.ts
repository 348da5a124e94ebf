/**
 * Doubles that repeat: each value once, in the order in which they came first, and a column of their numbers. A gauge
 * that is set rarely counts up in it, at a few bytes per change; one that jumps within a small set takes a byte each.
 */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../../lib/base/index.ts';
import { decodeIntegers, encodeIntegers, planIntegers } from './integers.ts';
import { Scratch } from './scratch.ts';

/** Distinct values; as a share of all, more are not worth it. */
const distinctMax = 256;
const distinctShareMax = 1 / 4;
/** A power of two, four times as many as are used, so that looking is short. */
const slotCount = 4 * distinctMax;

const numbers = new Scratch();
/** Number plus 1 of a value, by the hash of its bits; 0 is free. */
const slots = new Uint16Array(slotCount);
/** Clearing all slots would cost more than planning a short column. */
const usedSlots = new Uint16Array(distinctMax);
let usedCount = 0;
const distinct = new Uint32Array(2 * distinctMax);

export interface DictionaryPlan {
  readonly distinct: number;
  readonly numbers: Float64Array;
  readonly plan: ReturnType<typeof planIntegers>;
  /** Bytes, about. */
  readonly bytes: number;
}

/** Undefined where values are too many for it; valid until the next plan. */
export function planDictionary(words: Uint32Array, count: number): DictionaryPlan | undefined {
  const limit = Math.min(distinctMax, Math.floor(count * distinctShareMax));
  const column = numbers.column(count);
  while (usedCount > 0) slots[usedSlots[--usedCount] as number] = 0;
  let size = 0;
  for (let i = 0; i < count; i++) {
    const low = words[2 * i] as number;
    const high = words[2 * i + 1] as number;
    let slot = (Math.imul(low ^ Math.imul(high, 0x9e3779b1), 0x85ebca6b) >>> 22) & (slotCount - 1);
    let number = slots[slot] as number;
    while (number !== 0 && (distinct[2 * number - 2] !== low || distinct[2 * number - 1] !== high)) {
      slot = (slot + 1) & (slotCount - 1);
      number = slots[slot] as number;
    }
    if (number === 0) {
      if (size === limit) return undefined;
      distinct[2 * size] = low;
      distinct[2 * size + 1] = high;
      size++;
      number = size;
      slots[slot] = number;
      usedSlots[usedCount++] = slot;
    }
    column[i] = number - 1;
  }
  const plan = planIntegers(column, count);
  return { distinct: size, numbers: column, plan, bytes: 4 + size * 8 + plan.bytes };
}

/** Appends the column as planned. */
export function encodeDictionary(plan: DictionaryPlan, out: ByteWriter): void {
  out.u8(plan.distinct - 1);
  out.raw(new Uint8Array(distinct.buffer, 0, plan.distinct * 8));
  encodeIntegers(plan.numbers, plan.plan, out);
}

/** The values of the dictionary that is decoded, as words: a new one for each column would cost more than the column. */
const table = new Uint32Array(2 * 256);
const tableBytes = new Uint8Array(table.buffer);

/** Reads `count` values, at least one, into `out`, whose words are `words`. */
export function decodeDictionary(
  cursor: ByteReader,
  count: number,
  out: Float64Array,
  outAt: number,
  words: Uint32Array,
): void {
  const size = cursor.u8() + 1;
  const at = cursor.skip(size * 8);
  const { bytes } = cursor;
  // They need not be aligned there.
  for (let i = 0; i < size * 8; i++) tableBytes[i] = bytes[at + i] as number;
  decodeIntegers(cursor, count, out, outAt);
  for (let i = outAt; i < outAt + count; i++) {
    const number = out[i] as number;
    if (!(number >= 0 && number < size)) throw new ByteFormatError(`value ${number} of ${size}`);
    const at = 2 * (number | 0);
    words[2 * i] = table[at] as number;
    words[2 * i + 1] = table[at + 1] as number;
  }
}
