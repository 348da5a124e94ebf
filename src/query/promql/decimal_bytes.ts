/**
 * The shortest decimal that reads back as a float, written as bytes. It equals `String(value)` and takes half the time,
 * which is most of what a graph's response costs.
 *
 * The value times a power of ten is an integer of 17 digits plus a remainder, both exact (Dekker, "A Floating-Point Technique
 * for Extending the Available Precision", 1971). Of that number rounded to 15, 16 and 17 digits, the first that lies within
 * half a unit in the value's last place is the result.
 */
const zero = 0x30;
const minus = 0x2d;
const point = 0x2e;
const digitsMax = 17;
/** Exact as floats. */
const powers = Float64Array.from({ length: 23 }, (_, k) => Number(`1e${k}`));
/** Splits a float into two halves whose products are exact. */
const splitter = 2 ** 27 + 1;
/** Far more than the rounding errors below. Closer decisions are left to the caller. */
const margin = 1e-9;

const float = new Float64Array(1);
const words = new Uint32Array(float.buffer);
const digits = new Uint8Array(digitsMax);

/** Needs room for 25 bytes. Returns their end, or -1 for a value that the caller has to format: the rare and the extreme ones. */
export function writeDecimal(value: number, bytes: Uint8Array, from: number): number {
  let at = from;
  if (value < 0) bytes[at++] = minus;
  const size = Math.abs(value);
  if ((size | 0) === size) return Object.is(value, -0) ? -1 : writeWhole(size | 0, bytes, at);
  const thousandths = (size * 1000 + 0.5) | 0;
  if (thousandths / 1000 === size) return writeThousandths(thousandths, bytes, at);
  if (!(size >= 1e-6 && size < 1e15)) return -1;
  const exponent = Math.floor(Math.log10(size));
  return findDigits(size, powers[digitsMax - 1 - exponent] ?? 0) ? writeDigits(exponent + 1, bytes, at) : -1;
}

function writeWhole(whole: number, bytes: Uint8Array, at: number): number {
  let end = at + 1;
  for (let rest = whole; rest >= 10; rest = (rest / 10) | 0) end++;
  fillDigits(whole, bytes, at, end);
  return end;
}

/** The value must not be a whole number. */
function writeThousandths(thousandths: number, bytes: Uint8Array, from: number): number {
  const whole = (thousandths / 1000) | 0;
  const at = writeWhole(whole, bytes, from);
  bytes[at] = point;
  let end = at + 4;
  fillDigits(thousandths - whole * 1000, bytes, at + 1, end);
  while (bytes[end - 1] === zero) end--;
  return end;
}

function fillDigits(whole: number, into: Uint8Array, from: number, to: number): void {
  let rest = whole | 0;
  for (let i = to - 1; i >= from; i--) {
    const next = (rest / 10) | 0;
    into[i] = zero + rest - next * 10;
    rest = next;
  }
}

/** Fills `digits`. False where that cannot be done with certainty. */
function findDigits(size: number, power: number): boolean {
  const product = size * power;
  if (!(product > 1e16 && product < 1e17)) return false;
  float[0] = size;
  const high = words[1] as number;
  // Below a power of two the floats are closer together than above it.
  if (words[0] === 0 && (high & 0xfffff) === 0) return false;
  words[0] = 0;
  words[1] = (high & 0x7ff00000) - (53 << 20);
  const reach = (float[0] as number) * power;
  let upper = Math.floor(product / 1e8);
  const hundreds = Math.floor((product - upper * 1e8) / 100) * 100;
  const rest = product - upper * 1e8 - hundreds + productError(size, power, product);
  let rounded = 0;
  for (let unit = 100; ; unit /= 10) {
    rounded = Math.floor(rest / unit + 0.5) * unit;
    const distance = Math.abs(rounded - rest);
    if (distance > reach + margin) continue;
    if (distance > reach - margin || distance > unit / 2 - margin) return false;
    break;
  }
  const carry = Math.floor((hundreds + rounded) / 1e8);
  upper += carry;
  if (upper < 1e8 || upper >= 1e9) return false;
  fillDigits(upper, digits, 0, 9);
  fillDigits(hundreds + rounded - carry * 1e8, digits, 9, digitsMax);
  return true;
}

/** What `a * b` lost when it was rounded to `product`. */
function productError(a: number, b: number, product: number): number {
  const aHigh = a * splitter - (a * splitter - a);
  const bHigh = b * splitter - (b * splitter - b);
  const aLow = a - aHigh;
  const bLow = b - bHigh;
  return aHigh * bHigh - product + aHigh * bLow + aLow * bHigh + aLow * bLow;
}

/** `wholeDigits` stand before the point; if that is not positive, zeros follow the point instead. */
function writeDigits(wholeDigits: number, bytes: Uint8Array, from: number): number {
  let count = digitsMax;
  while (count > wholeDigits && digits[count - 1] === zero) count--;
  let at = from;
  let i = 0;
  if (wholeDigits <= 0) bytes[at++] = zero;
  for (; i < wholeDigits; i++) bytes[at++] = digits[i] as number;
  if (i < count) bytes[at++] = point;
  for (let k = wholeDigits; k < 0; k++) bytes[at++] = zero;
  for (; i < count; i++) bytes[at++] = digits[i] as number;
  return at;
}
