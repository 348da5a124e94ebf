type Column = Uint8Array | Int32Array | Uint32Array | Float64Array;

/** A copy of the column with room for `length` elements. */
export function enlarged<T extends Column>(column: T, length: number = column.length * 2): T {
  const larger = new (column.constructor as new (length: number) => T)(length);
  larger.set(column);
  return larger;
}
