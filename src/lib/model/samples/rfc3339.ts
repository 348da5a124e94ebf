/** The UI imports this file too. */

const rfc3339 = /^(\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2})(?:[.,](\d+))?(Z|[+-]\d{2}:\d{2})$/;

/** Milliseconds of an RFC 3339 time, further digits cut off; undefined when it is none. */
export function parseRfc3339(text: string): number | undefined {
  const [, whole, fraction = '', zone = ''] = rfc3339.exec(text) ?? [];
  const timeMs = whole === undefined ? Number.NaN : Date.parse(whole + zone);
  // Date.parse lets February 30th roll over into March.
  if (Number.isNaN(timeMs) || new Date(Date.parse(`${whole}Z`)).toISOString().slice(0, 19) !== whole) {
    return undefined;
  }
  return timeMs + Number(fraction.slice(0, 3).padEnd(3, '0'));
}
