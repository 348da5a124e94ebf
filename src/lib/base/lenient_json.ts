/** Reads a request's JSON as leniently as Go's decoders do. */
import { isUtf8 } from 'node:buffer';
import { InputBudget } from './input/input_budget.ts';
import { checkJson, type JsonLimits } from './input/json_input.ts';
import { wellFormedJson } from './well_formed_json.ts';

const decoder = new TextDecoder();
const cutSequences = /(?:[\xe0-\xef][\x80-\xbf]|[\xf0-\xf4][\x80-\xbf]{1,2})(?![\x80-\xbf])/g;

/** Go gives U+FFFD for each byte of a cut UTF-8 sequence, and TextDecoder one for all. Fingerprints depend on that. */
function decodeUtf8(bytes: Uint8Array): string {
  if (isUtf8(bytes)) return decoder.decode(bytes);
  const copy = Buffer.from(bytes);
  for (const { 0: cut, index } of copy.toString('latin1').matchAll(cutSequences))
    copy.fill(0xff, index, index + cut.length);
  return decoder.decode(copy);
}

/** What replacing an escape takes for a moment. */
const escapeBytes = 32;

/** Invalid UTF-8 and half surrogate pairs become U+FFFD. Throws InputLimitError. */
export function jsonText(bytes: Uint8Array, limits: JsonLimits): string {
  const budget = new InputBudget('the request');
  budget.take(bytes.length);
  const text = decodeUtf8(bytes);
  checkJson(text, budget, limits);
  for (let at = text.indexOf('\\'); at >= 0; at = text.indexOf('\\', at + 2)) budget.take(escapeBytes);
  return wellFormedJson(text);
}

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
