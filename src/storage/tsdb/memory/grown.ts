/** Arrays of numbers that grow: a longer copy, the new part zero. */

/** Up to here they double. */
const doubledMax = 4096;

export function grownUints(array: Uint32Array): Uint32Array<ArrayBuffer> {
  const { length } = array;
  // Long ones are many megabytes together, of which doubling would leave a third without use.
  const grown = new Uint32Array(length < doubledMax ? length * 2 : length + (length >>> 2));
  grown.set(array);
  return grown;
}
