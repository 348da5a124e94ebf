/** Long JSON lists, written and parsed in steps. */
import { ChargedBytes, type Steps } from '../../lib/base/index.ts';
import type { Charge } from '../../lib/promql/index.ts';

/** Approximate length of the pieces into which items are joined. */
const pieceChars = 64 * 1024;
const newline = 0x0a;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** `separator` stands between pieces. With a comma and a newline, `parseJsonList` can take one piece at a time. */
export function* jsonList<T>(
  items: readonly T[],
  print: (item: T) => string,
  charge: Charge,
  separator = ',',
): Steps<Uint8Array<ArrayBuffer>> {
  const bytes = new ChargedBytes(charge);
  let piece = '[';
  for (const [at, item] of items.entries()) {
    if (piece.length >= pieceChars) {
      bytes.add(encoder.encode(piece));
      piece = separator;
      yield;
    } else if (at > 0) piece += ',';
    piece += print(item);
  }
  bytes.add(encoder.encode(`${piece}]`));
  return yield* bytes.join();
}

/** Parses one line at a time. */
export function* parseJsonList<T>(bytes: Uint8Array): Generator<T> {
  for (let from = 1; from < bytes.length;) {
    const found = bytes.indexOf(newline, from);
    const end = found < 0 ? bytes.length : found;
    // Without the comma or bracket that ends the line.
    yield* JSON.parse(`[${decoder.decode(bytes.subarray(from, end - 1))}]`) as T[];
    from = end + 1;
  }
}
