/**
 * Pairs the entries of a new list with those of the list before it, so that state follows an entry rather than its
 * position. `keys` go from the most exact to the loosest: each pairs what the earlier ones left, equal entries in order.
 * Returns the predecessor of each entry of `after`, or undefined.
 */
export function predecessors<T>(
  before: readonly T[],
  after: readonly T[],
  ...keys: ((entry: T) => string)[]
): (T | undefined)[] {
  const found: (T | undefined)[] = after.map(() => undefined);
  let unpaired = before;
  for (const keyOf of keys) {
    const waiting = Map.groupBy(unpaired, keyOf);
    for (const [i, entry] of after.entries()) found[i] ??= waiting.get(keyOf(entry))?.shift();
    const left = new Set([...waiting.values()].flat());
    unpaired = unpaired.filter((entry) => left.has(entry));
  }
  return found;
}
