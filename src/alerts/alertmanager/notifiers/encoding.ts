/** Encoding and size limits of request bodies. They match Go's, so a limit is reached at the same size as in Alertmanager. */
import { wellFormedJson } from '../../../lib/base/index.ts';
import { compareBytes } from '../../../lib/model/index.ts';
import { escapeQuery } from '../../../lib/template/index.ts';

/** Drops empty strings and lists, `false` and `undefined`. */
export function omitEmpty<T extends object>(fields: T): Partial<T> {
  const present = Object.entries(fields).filter(([, value]) =>
    Array.isArray(value) ? value.length > 0 : value,
  );
  return Object.fromEntries(present) as Partial<T>;
}

export function encodeJson(value: unknown): string {
  const escaped = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `${wellFormedJson(JSON.stringify(value)).replace(/[<>&\u2028\u2029]/g, escaped)}\n`;
}

export function encodeQuery(parameters: Readonly<Record<string, string>>): string {
  return Object.entries(parameters)
    .sort(([a], [b]) => compareBytes(a, b))
    .map(([name, value]) => `${escapeQuery(name)}=${escapeQuery(value)}`)
    .join('&');
}

/** At most `lengthMax` code points, of which the last is an ellipsis if the text was cut. */
export function truncateCharacters(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  const characters = [...text.slice(0, 2 * lengthMax + 1)];
  return characters.length <= lengthMax ? text : `${characters.slice(0, lengthMax - 1).join('')}…`;
}

/** At most `bytesMax` bytes of UTF-8, marker included; never cuts inside a character. */
export function truncateBytes(text: string, bytesMax: number, marker: string): string {
  if (Buffer.byteLength(text) <= bytesMax) return text;
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytesMax - Buffer.byteLength(marker)));
  return text.slice(0, read) + marker;
}
