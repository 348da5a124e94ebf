/** Expansion of free-form settings: the webhook's `payload`, PagerDuty's `details`, Jira's `fields`. */
import { parse as parseYaml } from 'yaml';
import type { Notification } from './notification.ts';

const depthMax = 50;
/** Parsing YAML is quadratic in the size of a map, so longer output is only parsed as JSON. */
const yamlLengthMax = 16 * 1024;

/**
 * Expands strings and keys. Output that parses as YAML of another type becomes that value. Output is never expanded
 * again: it contains label values.
 */
export async function expandValue(value: unknown, notification: Notification, depth = 0): Promise<unknown> {
  if (depth > depthMax) throw new Error(`value is nested deeper than ${depthMax} levels`);
  if (typeof value === 'string') return parseOutput(await notification.text(value));
  if (Array.isArray(value))
    return Promise.all(value.map((item) => expandValue(item, notification, depth + 1)));
  return typeof value === 'object' && value !== null ? expandValues(value, notification, depth) : value;
}

export async function expandValues(values: object, notification: Notification, depth = 0): Promise<object> {
  const entries: [string, unknown][] = [];
  for (const [name, value] of Object.entries(values)) {
    entries.push([await notification.text(name), await expandValue(value, notification, depth + 1)]);
  }
  return Object.fromEntries(entries);
}

function parseOutput(text: string): unknown {
  if (['', 'null', '~'].includes(text.trim())) return null;
  try {
    // Aliases are disabled because they can build a cyclic value.
    const value: unknown =
      text.length > yamlLengthMax
        ? JSON.parse(text)
        : parseYaml(text, { maxAliasCount: 0, logLevel: 'error' });
    // A string in JSON's quotes, such as the output of toJson, stands for its content.
    if (typeof value === 'string' && text.trim().startsWith('"')) return JSON.parse(text);
    const losesDigits = typeof value === 'number' && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER);
    return typeof value === 'string' || value === null || losesDigits ? text : value;
  } catch {
    // Neither YAML nor JSON.
    return text;
  }
}
