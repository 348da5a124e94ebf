/** Go's string, rune and number literals as they occur in templates. */
import { parseFloatText, unescapeGo } from '../model/index.ts';
import type { TemplateValue } from './value.ts';

type Fail = (reason: string) => Error;

function unescaped(body: string, quote: '"' | "'", fail: Fail): Buffer {
  const bytes = unescapeGo(body, quote);
  if (bytes === undefined) throw fail('invalid syntax');
  return Buffer.from(bytes);
}

/** A double-quoted or raw string's value. Bytes that are no UTF-8 become U+FFFD: a text here can't hold them. */
export function unquote(text: string, fail: Fail): string {
  const body = text.slice(1, -1);
  return text.startsWith('`') ? body.replaceAll('\r', '') : unescaped(body, '"', fail).toString('utf8');
}

/** Go's strconv.ParseFloat. Undefined if the text is no float, or overflows. */
export function parseGoFloat(text: string): number | undefined {
  const plain = text.replace(/(?<=[\da-f])_(?=[\da-f])/gi, '');
  const [, sign, whole = '', fraction = '', power] =
    /^([+-]?)0x([\da-f]*)(?:\.([\da-f]*))?p([+-]?\d+)$/i.exec(plain) ?? [];
  if (power === undefined) return parseFloatText(plain);
  const value = Number(`0x${whole}${fraction}`) * 2 ** (Number(power) - 4 * fraction.length);
  return Number.isFinite(value) ? (sign === '-' ? -value : value) : undefined;
}

/** Integers become bigint, everything with a point or exponent a float; a rune its code point. */
export function parseNumber(text: string, fail: Fail): TemplateValue {
  if (text.startsWith("'")) return runeValue(text, fail);
  const plain = text.replaceAll('_', '');
  const negative = plain.startsWith('-');
  const digits = plain.replace(/^[+-]/, '');
  if (/^0[xXbBoO][^pP]*$/.test(digits) || /^[0-9]+$/.test(digits)) {
    const octal = /^0[0-7]+$/.test(digits) ? `0o${digits.slice(1)}` : digits;
    if (/^0[0-9]+$/.test(digits) && octal === digits) throw fail(`bad number syntax: "${text}"`);
    if (!/^(?:0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO][0-7]+|[0-9]+)$/.test(octal)) {
      throw fail(`bad number syntax: "${text}"`);
    }
    const value = BigInt(octal.replace(/^0[XBO]/, (prefix) => prefix.toLowerCase()));
    if (value >= 2n ** 63n + (negative ? 1n : 0n)) throw fail(`integer overflow: "${text}"`);
    return negative ? -value : value;
  }
  const value = parseGoFloat(plain);
  if (value === undefined) throw fail(`bad number syntax: "${text}"`);
  return value;
}

/** A single byte, as escapes may give it, stands for itself. */
function runeValue(text: string, fail: Fail): bigint {
  const bytes = unescaped(text.slice(1, -1), "'", fail);
  const [point, ...more] =
    bytes.length === 1 ? bytes : [...bytes.toString('utf8')].map((char) => char.codePointAt(0));
  if (point === undefined || more.length > 0) throw fail(`malformed character constant: ${text}`);
  return BigInt(point);
}
