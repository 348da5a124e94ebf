import { isUtf8 } from 'node:buffer';

/**
 * Decodes bytes that may not be UTF-8, so that different bytes stay different texts. A stray byte becomes the lone
 * surrogate U+DC00 + byte, as in Python's surrogateescape, which no valid name or value contains.
 */
export function decodeBytes(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString('utf8');
  let [text, start] = ['', 0];
  for (let at = 0; at < bytes.length;) {
    const byte = bytes[at] as number;
    const length = byte < 0x80 ? 1 : [2, 3, 4].find((size) => isUtf8(bytes.subarray(at, at + size)));
    if (length === undefined) {
      text += bytes.toString('utf8', start, at) + String.fromCharCode(0xdc00 + byte);
      start = at + 1;
    }
    at += length ?? 1;
  }
  return text + bytes.toString('utf8', start);
}
