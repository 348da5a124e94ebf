/**
 * Columns of integers up to 2^49 in size, the ground of timestamps and of scaled values; docs/formats/page.md draws
 * them. An integer is predicted from those before (its order), and what remains is a lane above a common base:
 *
 *     order 0  n[i] = slope * i + r[i]                    noise around a line; a constant
 *     order 1  n[i] = n[i-1] + r[i]                       a walk; a counter
 *     order 2  n[i] = n[i-1] + (n[i-1] - n[i-2]) + r[i]   a steady rate that shifts
 *
 * Rare remainders that don't fit the lanes are exceptions (in the sense of Zukowski et al., "Super-Scalar RAM-CPU Cache
 * Compression", ICDE 2006), so that one reset or gap doesn't widen all. With lanes of no width only the
 * exceptions are stored: that is the run-length code.
 */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../../lib/base/index.ts';
import {
  canSumLanes,
  decodeLanes,
  encodeLanes,
  type LaneSteps,
  laneBits,
  laneLimit,
  lanesBytes,
  sumLanes,
  sumParts,
} from './lanes.ts';
import { Scratch } from './scratch.ts';

/** Above, a second difference might not be exact. */
export const integerMax: number = 2 ** 49;

/** The head: bits 0-3 the lanes' width as a code, 4-5 the order, 6 whether there are exceptions. */
const widthMask = 0b1111;
const orderShift = 4;
const orderMax = 2;
const exceptionsFlag = 0b1000000;
const headMax = 0b1111111;

/** Columns up to here have no exceptions. */
const shortMax = 16;

/** Remainders looked at to guess their middle. */
const probes = 15;

/** Where in a column they are, from 0 to 1: at no interval, so that nothing that repeats is met at one phase only. */
const probedAt = Float64Array.from({ length: probes }, (_, k) => (k * 0.618034) % 1);

const remainders = new Scratch();
const lanes = new Scratch();
const probe = new Float64Array(probes);
/** Bytes of the exceptions by the code of the lanes' width. */
const others = new Float64Array(5);
/** Stands for any size above 31 bits. */
const sizeMax = 50;
/** Bytes that remainders would take as exceptions, by the size of their distance from the middle. */
const othersBySize = new Int32Array(sizeMax + 1);
/** Bytes of an exception by the size of its remainder: its gap, and the varint. */
const exceptionBytes = Uint8Array.from({ length: sizeMax + 1 }, (_, size) =>
  size <= 6 ? 2 : size <= 13 ? 3 : size <= 27 ? 5 : 8,
);

/** How a column of remainders would be stored. One for each order, used again and again: there is a plan for each run. */
class Plan {
  readonly order: number;
  slope = 0;
  remainders: Float64Array = new Float64Array(0);
  /** Remainders, not integers: the order's fewer. */
  count = 0;
  /** The code of the lanes' width. */
  width = 0;
  base = 0;
  /** Bytes, about. */
  bytes = 0;
  /** The size in bytes, and an estimate of it after entropy coding. */
  score = 0;

  constructor(order: number) {
    this.order = order;
  }
}

const plans = [new Plan(0), new Plan(1), new Plan(2)] as const;

/** How `integers[0, count)` are best stored; valid until the next plan. */
export function planIntegers(integers: Float64Array, count: number): Plan {
  const first = integers[0] as number;
  const slope = count > 1 ? Math.round(((integers[count - 1] as number) - first) / (count - 1)) + 0 : 0;
  const isShort = count <= shortMax;
  const order = isShort ? shortOrder(integers, count, slope) : longOrder(integers, count, slope);
  const rest = remainders.column(count);
  if (order === 0) {
    for (let i = 0; i < count; i++) rest[i] = (integers[i] as number) - slope * i;
  } else if (order === 1) {
    for (let i = 1; i < count; i++) rest[i - 1] = (integers[i] as number) - (integers[i - 1] as number);
  } else {
    for (let i = 2; i < count; i++) {
      const before = integers[i - 1] as number;
      rest[i - 2] = (integers[i] as number) - before - (before - (integers[i - 2] as number));
    }
  }
  return isShort
    ? planShort(order, slope, rest, count - order)
    : planLanes(order, slope, rest, count - order);
}

/** The order whose remainders span least, in one pass. */
function shortOrder(integers: Float64Array, count: number, slope: number): number {
  if (count < 3) return 0;
  let before = integers[0] as number;
  let step = (integers[1] as number) - before;
  let min0 = Math.min(before, before + step - slope);
  let max0 = Math.max(before, before + step - slope);
  let min1 = step;
  let max1 = step;
  let min2 = Number.POSITIVE_INFINITY;
  let max2 = Number.NEGATIVE_INFINITY;
  before += step;
  for (let i = 2; i < count; i++) {
    const integer = integers[i] as number;
    const rest0 = integer - slope * i;
    const rest1 = integer - before;
    const rest2 = rest1 - step;
    // Math.min and Math.max cost several times as much, because they handle NaN and -0.
    if (rest0 < min0) min0 = rest0;
    if (rest0 > max0) max0 = rest0;
    if (rest1 < min1) min1 = rest1;
    if (rest1 > max1) max1 = rest1;
    if (rest2 < min2) min2 = rest2;
    if (rest2 > max2) max2 = rest2;
    before = integer;
    step = rest1;
  }
  const bytes0 = lanesBytes(widthOf(max0 - min0), count);
  const bytes1 = lanesBytes(widthOf(max1 - min1), count - 1) + 1;
  if (bytes1 >= bytes0) return 0;
  return lanesBytes(widthOf(max2 - min2), count - 2) + 2 < bytes1 ? 2 : 1;
}

/** The order whose remainders lie closest together, by the sum of their distances from about their middle. */
function longOrder(integers: Float64Array, count: number, slope: number): number {
  let middle = 0;
  for (let k = 0; k < probes; k++) {
    const i = Math.floor((probedAt[k] as number) * count);
    middle += ((integers[i] as number) - slope * i) / probes;
  }
  let before = integers[0] as number;
  let step = (integers[1] as number) - before;
  let sum0 = 0;
  let sum1 = 0;
  let sum2 = 0;
  for (let i = 1; i < count; i++) {
    const integer = integers[i] as number;
    sum0 += Math.abs(integer - slope * i - middle);
    const rest1 = integer - before;
    sum1 += Math.abs(rest1 - slope);
    sum2 += Math.abs(rest1 - step);
    before = integer;
    step = rest1;
  }
  if (sum1 >= sum0) return 0;
  return sum2 < sum1 ? 2 : 1;
}

/** The code of the narrowest lanes for integers that lie so far apart. */
function widthOf(span: number): number {
  let width = 0;
  while (laneLimit(width) <= span) width++;
  return width;
}

/**
 * The narrowest lanes that hold all. In so short a column exceptions gain a few bytes at most, and looking for them takes
 * several times as long as writing it.
 */
function planShort(order: number, slope: number, rest: Float64Array, count: number): Plan {
  let min = rest[0] as number;
  let max = min;
  for (let i = 1; i < count; i++) {
    const value = rest[i] as number;
    if (value < min) min = value;
    else if (value > max) max = value;
  }
  const width = widthOf(max - min);
  const plan = plans[order as 0 | 1 | 2];
  plan.slope = slope;
  plan.remainders = rest;
  plan.count = count;
  plan.width = width;
  plan.base = min;
  plan.bytes = lanesBytes(width, count);
  plan.score = plan.bytes + order;
  return plan;
}

/** The narrowest lanes that hold all, or narrower ones about the middle where few others are exceptions. */
function planLanes(order: number, slope: number, rest: Float64Array, count: number): Plan {
  const middle = middleOf(rest, count);
  let min = middle;
  let max = middle;
  let bits = 0;
  othersBySize.fill(0);
  for (let i = 0; i < count; i++) {
    const value = rest[i] as number;
    if (value === middle) continue;
    if (value < min) min = value;
    else if (value > max) max = value;
    const size = bitSize(value - middle);
    bits += size + 1;
    othersBySize[size] = (othersBySize[size] as number) + (exceptionBytes[bitSize(value)] as number);
  }
  let width = widthOf(max - min);
  let base = min;
  let bytes = lanesBytes(width, count);
  let cost = bytes;
  // Bytes of the exceptions if lanes held the middle only, or had 2, 4, 8 or 16 bits.
  let wider = 0;
  for (let code = others.length - 1, size = sizeMax; code >= 0; code--) {
    for (; size >= (laneBits[code] as number); size--) wider += othersBySize[size] as number;
    others[code] = wider;
  }
  const narrowEnd = Math.min(width, others.length);
  for (let code = 0; code < narrowEnd; code++) {
    const exceptions = others[code] as number;
    // Counted twice, since they are slow to decode and zstd makes less of them than of lanes.
    const narrowCost = lanesBytes(code, count) + 2 * exceptions;
    if (narrowCost >= cost) continue;
    width = code;
    base = code === 0 ? middle : Math.max(min, middle - laneLimit(code) / 2 + 1);
    cost = narrowCost;
    bytes = narrowCost - exceptions;
  }
  const plan = plans[order as 0 | 1 | 2];
  plan.slope = slope;
  plan.remainders = rest;
  plan.count = count;
  plan.width = width;
  plan.base = base;
  plan.bytes = bytes;
  plan.score = bytes + bits / 8 + order;
  return plan;
}

/** Bits of the size of an integer; any above 31 bits counts as very many. */
function bitSize(integer: number): number {
  return integer > 0x7fff_ffff || integer < -0x7fff_ffff ? sizeMax : 32 - Math.clz32(Math.abs(integer | 0));
}

/** About the median: that of a few elements from all over. */
function middleOf(rest: Float64Array, count: number): number {
  const taken = Math.min(count, probes);
  for (let i = 0; i < taken; i++) {
    const value = rest[Math.floor((i * count) / taken)] as number;
    let at = i;
    while (at > 0 && (probe[at - 1] as number) > value) {
      probe[at] = probe[at - 1] as number;
      at--;
    }
    probe[at] = value;
  }
  return taken === 0 ? 0 : (probe[taken >> 1] as number);
}

/** Appends a column as planned; `integers` are those that the plan was made for. */
export function encodeIntegers(integers: Float64Array, plan: Plan, out: ByteWriter): void {
  const { order, slope, remainders: rest, count, width, base } = plan;
  const headAt = out.reserve(1);
  if (order === 0) out.varsint(slope);
  if (order >= 1) out.varsint(integers[0] as number);
  if (order === 2) out.varsint((integers[1] as number) - (integers[0] as number));
  out.varsint(base);
  const column = lanes.column(count);
  const limit = laneLimit(width);
  let exceptions = 0;
  for (let i = 0; i < count; i++) {
    const lane = (rest[i] as number) - base;
    const fits = lane >= 0 && lane < limit;
    if (!fits) exceptions++;
    column[i] = fits ? lane : 0;
  }
  out.bytes[headAt] = width | (order << orderShift) | (exceptions === 0 ? 0 : exceptionsFlag);
  if (exceptions > 0) encodeExceptions(plan, exceptions, out);
  encodeLanes(column, count, width, out);
}

/** Scratch space for `encodeShortCounter`. */
const steps = new Int32Array(32);

/**
 * Appends `values[from, to)` in order 1 without a plan, because the head compresses such a column for every 16 samples
 * of a series. Writes nothing and returns false unless they are few, are integers of 31 bits and never fall.
 */
export function encodeShortCounter(values: Float64Array, from: number, to: number, out: ByteWriter): boolean {
  const count = to - from - 1;
  if (count < 1 || count > steps.length) return false;
  let previous = 0;
  let signs = 0;
  let base = 0x7fff_ffff;
  for (let i = -1; i < count; i++) {
    const value = values[from + 1 + i] as number;
    const whole = value | 0;
    if (whole !== value || Object.is(value, -0)) return false;
    const step = (whole - previous) | 0;
    signs |= step | whole;
    previous = whole;
    if (i < 0) continue;
    steps[i] = step;
    // The minimum, without a branch that noise makes unpredictable.
    const below = (step - base) | 0;
    base = (base + (below & (below >> 31))) | 0;
  }
  if (signs < 0) return false;
  const column = lanes.column(count);
  let bits = 0;
  for (let i = 0; i < count; i++) {
    const lane = (steps[i] as number) - base;
    column[i] = lane;
    bits |= lane;
  }
  const width = widthOf(bits);
  out.u8(width | (1 << orderShift));
  out.varsint(values[from] as number);
  out.varsint(base);
  encodeLanes(column, count, width, out);
  return true;
}

function encodeExceptions(plan: Plan, exceptions: number, out: ByteWriter): void {
  const { remainders: rest, count, base } = plan;
  const limit = laneLimit(plan.width);
  out.varint(exceptions);
  let next = 0;
  for (let i = 0; i < count; i++) {
    const value = rest[i] as number;
    const lane = value - base;
    if (lane >= 0 && lane < limit) continue;
    out.varint(i - next);
    out.varsint(value);
    next = i + 1;
  }
}

/** Reads `count` integers, at least one, into `out`. Damaged bytes give other numbers or ByteFormatError. */
export function decodeIntegers(cursor: ByteReader, count: number, out: Float64Array, outAt: number): void {
  const head = cursor.u8();
  const width = head & widthMask;
  const order = (head & ~exceptionsFlag) >> orderShift;
  if (head > headMax || order > orderMax || order >= count || width >= laneBits.length)
    throw new ByteFormatError(`integers with head ${head} before ${cursor.offset}`);
  const slope = order === 0 ? cursor.varsint() : 0;
  const first = order === 0 ? 0 : cursor.varsint();
  const step = order === 2 ? cursor.varsint() : 0;
  const base = cursor.varsint();
  const restAt = outAt + order;
  const restCount = count - order;
  const hasExceptions = (head & exceptionsFlag) !== 0;
  if (order === 1 && canSumLanes(width)) {
    out[outAt] = first;
    walk.count = restCount;
    walk.code = width;
    walk.base = base;
    decodeWalk(cursor, hasExceptions ? exceptionCount(cursor, restCount) : 0, out, outAt);
    return;
  }
  if (order === 1 && !hasExceptions && (laneBits[width] as number) < 8) {
    out[outAt] = first;
    sumParts(cursor, restCount, width, base, out, outAt);
    return;
  }
  if (!hasExceptions) decodeLanes(cursor, restCount, width, base, out, restAt);
  else decodeWithExceptions(cursor, restCount, width, base, out, restAt);
  const end = outAt + count;
  if (order === 0) {
    if (slope !== 0) addLine(out, outAt, count, slope);
    return;
  }
  let sum = first;
  out[outAt] = sum;
  if (order === 1) {
    for (let i = restAt; i < end; i++) {
      sum += out[i] as number;
      out[i] = sum;
    }
    return;
  }
  let rate = step;
  sum += rate;
  out[outAt + 1] = sum;
  for (let i = restAt; i < end; i++) {
    rate += out[i] as number;
    sum += rate;
    out[i] = sum;
  }
}

/** Used for every column. */
const walk: LaneSteps = { bytes: new Uint8Array(0), at: 0, count: 0, code: 0, base: 0 };

/** Sums up the steps of `walk` from one exception to the next, such as from reset to reset of a counter. */
function decodeWalk(cursor: ByteReader, exceptions: number, out: Float64Array, outAt: number): void {
  const { count, code } = walk;
  const exceptionsAt = cursor.offset;
  cursor.skipVarints(exceptions * 2);
  walk.bytes = cursor.bytes;
  walk.at = cursor.skip(lanesBytes(code, count));
  const end = cursor.offset;
  cursor.seek(exceptionsAt);
  let from = 0;
  for (let i = 0; i < exceptions; i++) {
    const index = from + cursor.varint();
    if (index >= count) throw new ByteFormatError(`exception ${index} of ${count} integers`);
    sumLanes(walk, from, index, out, outAt);
    out[outAt + index + 1] = (out[outAt + index] as number) + cursor.varsint();
    from = index + 1;
  }
  sumLanes(walk, from, count, out, outAt);
  cursor.seek(end);
}

function exceptionCount(cursor: ByteReader, count: number): number {
  const exceptions = cursor.varint();
  if (exceptions > count) throw new ByteFormatError(`${exceptions} exceptions among ${count}`);
  return exceptions;
}

function addLine(out: Float64Array, outAt: number, count: number, slope: number): void {
  for (let i = 0; i < count; i++) out[outAt + i] = (out[outAt + i] as number) + slope * i;
}

/** The exceptions stand before the lanes and are put in after them. */
function decodeWithExceptions(
  cursor: ByteReader,
  count: number,
  width: number,
  base: number,
  out: Float64Array,
  outAt: number,
): void {
  const exceptions = exceptionCount(cursor, count);
  const exceptionsAt = cursor.offset;
  cursor.skipVarints(exceptions * 2);
  decodeLanes(cursor, count, width, base, out, outAt);
  const end = cursor.offset;
  cursor.seek(exceptionsAt);
  let index = 0;
  for (let i = 0; i < exceptions; i++) {
    index += cursor.varint();
    if (index >= count) throw new ByteFormatError(`exception ${index} of ${count} integers`);
    out[outAt + index] = cursor.varsint();
    index++;
  }
  cursor.seek(end);
}
