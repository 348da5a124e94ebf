// Not every browser has Temporal.
import { Temporal } from 'temporal-polyfill';
import { parseRfc3339 } from '../../../src/lib/model/browser.ts';

const units = Object.entries({ y: 31_536e6, w: 6_048e5, d: 864e5, h: 36e5, m: 6e4, s: 1e3, ms: 1 });
const durationPattern = new RegExp(`^${units.map(([unit]) => `(?:(\\d+)${unit})?`).join('')}$`);

/** Milliseconds of a positive Prometheus duration such as `1h30m`. */
export function parseDuration(text: string): number | undefined {
  const match = durationPattern.exec(text.replaceAll(' ', ''));
  const ms = units.reduce((sum, [, size], i) => sum + size * Number(match?.[i + 1] ?? 0), 0);
  return ms > 0 && ms < 1e13 ? ms : undefined;
}

export function formatDuration(ms: number, unitsMax = units.length): string {
  const parts: string[] = [];
  // A shortened duration is for reading, where milliseconds beside seconds are noise.
  let rest = unitsMax < units.length && ms > 1000 ? 1000 * Math.round(ms / 1000) : Math.round(ms);
  for (const [unit, size] of units) {
    if (rest >= size) parts.push(Math.floor(rest / size) + unit);
    rest %= size;
  }
  return parts.slice(0, unitsMax).join('') || '0s';
}

export function formatRelative(timeMs: number, nowMs: number): string {
  const distance = Math.abs(nowMs - timeMs);
  if (distance < 1_000) return 'just now';
  const text = distance < 36e5 ? formatDuration(distance, 1) : formatDuration(distance - (distance % 6e4), 2);
  return timeMs > nowMs ? `in ${text}` : `${text} ago`;
}

const formats = new Map<string, Intl.DateTimeFormat>();

/** `2025-03-30 14:05:00` in the zone. Throws RangeError for an unknown zone. */
export function formatTime(timeMs: number, timeZone: string): string {
  const format =
    formats.get(timeZone) ??
    new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
  formats.set(timeZone, format);
  return format.format(timeMs);
}

/** Reads a wall-clock time in the zone, RFC 3339, or Unix seconds. A date that does not exist is refused. */
export function parseTime(text: string, timeZone: string): number | undefined {
  if (/^\d{9,10}(\.\d+)?$/.test(text)) return Number(text) * 1000;
  const [, date, minute = '00:00', second = ':00', offset] =
    /^([12]\d{3}-\d\d-\d\d)(?:[ T](\d\d:\d\d)(:\d\d(?:\.\d+)?)?(Z|[+-]\d\d:\d\d)?)?$/.exec(text) ?? [];
  const wall = `${date}T${minute}${second}`;
  if (date === undefined) return undefined;
  if (offset !== undefined) return parseRfc3339(wall + offset);
  try {
    return Temporal.PlainDateTime.from(wall).toZonedDateTime(timeZone).epochMilliseconds;
  } catch {
    return undefined;
  }
}

/** Browsers list these zones under names that have been out of use for years. */
const renamedZones: Record<string, string> = {
  'Africa/Asmera': 'Africa/Asmara',
  'America/Buenos_Aires': 'America/Argentina/Buenos_Aires',
  'America/Godthab': 'America/Nuuk',
  'Asia/Calcutta': 'Asia/Kolkata',
  'Asia/Katmandu': 'Asia/Kathmandu',
  'Asia/Rangoon': 'Asia/Yangon',
  'Asia/Saigon': 'Asia/Ho_Chi_Minh',
  'Atlantic/Faeroe': 'Atlantic/Faroe',
  'Europe/Kiev': 'Europe/Kyiv',
  'Pacific/Enderbury': 'Pacific/Kanton',
  'Pacific/Ponape': 'Pacific/Pohnpei',
  'Pacific/Truk': 'Pacific/Chuuk',
};

export const currentZoneName = (zone: string) => renamedZones[zone] ?? zone;
export const timeZoneNames = () => Intl.supportedValuesOf('timeZone').map(currentZoneName).sort();
