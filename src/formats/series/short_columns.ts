/**
 * Zeroed columns, cut from buffers that the thread's queries share. A short typed array with a buffer of its own takes twice the
 * heap of a view, and above 64 bytes a native allocation. Memory is never handed out twice. Copy a column that outlives its query,
 * or it retains the whole buffer.
 */
const bufferBytes = 1 << 16;
const sharedBytesMax = bufferBytes / 8;

let buffer = new ArrayBuffer(0);
let floats = new Float64Array(buffer);
let usedBytes = bufferBytes;

/** Returns an offset in `buffer`, which it may replace. */
function reserve(bytes: number): number {
  if (usedBytes + bytes >= bufferBytes) {
    buffer = new ArrayBuffer(bufferBytes);
    floats = new Float64Array(buffer);
    usedBytes = 0;
  }
  const at = usedBytes;
  usedBytes += (bytes + 7) & ~7;
  return at;
}

export function floatColumn(length: number): Float64Array {
  if (length * 8 > sharedBytesMax) return new Float64Array(length);
  const at = reserve(length * 8);
  return new Float64Array(buffer, at, length);
}

export function byteColumn(length: number): Uint8Array {
  if (length > sharedBytesMax) return new Uint8Array(length);
  const at = reserve(length);
  return new Uint8Array(buffer, at, length);
}

/** `length` elements of `cells` from `at` on, for a state that needs no view at all. */
export function floatCells(length: number): { readonly cells: Float64Array; readonly at: number } {
  if (length * 8 > sharedBytesMax) return { cells: new Float64Array(length), at: 0 };
  const at = reserve(length * 8) >> 3;
  return { cells: floats, at };
}

let ones = new Uint8Array(0);

/** A `present` column with a value at every step. Read-only. */
export function everyStep(steps: number): Uint8Array {
  if (ones.length !== steps) ones = new Uint8Array(steps).fill(1);
  return ones;
}

/** A series with two typed arrays, without their elements and its labels. */
export const seriesObjectBytes = 250;
