/** Matches keys to fields as Go's encoding/json does, since senders rely on what it lets pass. */
import { jsonText, parseFirstValue } from '../../../lib/base/index.ts';
import { labelsMax } from '../../../lib/model/index.ts';

export type Fields = Record<string, unknown>;

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The control thread parses the body without a pause. The values suffice for 50,000 alerts with 35 labels and annotations each. */
const limits = { copies: 3, valuesMax: 2_000_000, fieldsMax: labelsMax };

const labelSetKeys = /"(labels|annotations)"(?=\s*:\s*\{)/g;

/** The body's value, for `goFields`. Throws SyntaxError or InputLimitError. */
export function parseBody(bytes: Uint8Array): unknown {
  const text = jsonText(bytes, limits);
  const plain = parseFirstValue(text);
  let count = 0;
  for (const item of Array.isArray(plain) ? plain : [plain])
    count += Number(isFields(item?.labels)) + Number(isFields(item?.annotations));
  if ((text.match(labelSetKeys)?.length ?? 0) <= count) return plain;
  // JSON.parse keeps only the last value of a repeated key, so each key gets a number, which `goFields` removes.
  const numbered = text.replace(labelSetKeys, (_, name, at) => `"${name}\\u0000${at}"`);
  return parseFirstValue(numbered);
}

const folded = (key: string): string => key.toUpperCase().toLowerCase();

/**
 * Returns a function that gives an object's keys the spelling in `names`, whatever their case. The objects of a repeated
 * key are merged. It returns the same object if nothing changes.
 */
export function goFields(names: readonly string[]): (given: Fields) => Fields {
  const exact = new Set(names);
  const byFolded = new Map(names.map((name) => [folded(name), name]));
  const nameOf = (key: string): string =>
    exact.has(key) ? key : (byFolded.get(folded(key.replace(/\0\d+$/, ''))) ?? key);
  return (given) => {
    if (Object.keys(given).every((key) => nameOf(key) === key)) return given;
    const fields = new Map<string, unknown>();
    for (const [key, value] of Object.entries(given)) {
      const name = nameOf(key);
      const before = fields.get(name);
      fields.set(name, isFields(before) && isFields(value) ? { ...before, ...value } : value);
    }
    return Object.fromEntries(fields);
  };
}

/** Whether the value is an object of strings. Replaces each `null` in it with an empty string. */
export function readTexts(value: unknown): value is Record<string, string> {
  if (!isFields(value)) return false;
  for (const name in value) {
    value[name] ??= '';
    if (typeof value[name] !== 'string') return false;
  }
  return true;
}
