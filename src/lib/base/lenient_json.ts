/** Reads a request's JSON as leniently as Go's decoders do. */
import { isUtf8 } from 'node:buffer';
import { wellFormedJson } from './well_formed_json.ts';

const decoder = new TextDecoder();
const cutSequences = /(?:[\xe0-\xef][\x80-\xbf]|[\xf0-\xf4][\x80-\xbf]{1,2})(?![\x80-\xbf])/g;

/** Go gives U+FFFD for each byte of a cut UTF-8 sequence, and TextDecoder one for all. Fingerprints depend on that. */
function decodeUtf8(bytes: Uint8Array): string {
  if (isUtf8(bytes)) return decoder.decode(bytes);
  const text = Buffer.from(bytes).toString('latin1');
  return decoder.decode(
    Buffer.from(
      text.replace(cutSequences, (cut) => '\xff'.repeat(cut.length)),
      'latin1',
    ),
  );
}

/** Invalid UTF-8 and half surrogate pairs become U+FFFD. */
export const jsonText = (bytes: Uint8Array): string => wellFormedJson(decodeUtf8(bytes));

/** Ignores whatever follows the first value. Throws SyntaxError. */
export function parseFirstValue(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    const end = /after JSON at position (\d+)/.exec(String(error))?.[1];
    if (end === undefined) throw error;
    return JSON.parse(text.slice(0, Number(end)));
  }
}
