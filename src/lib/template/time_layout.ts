/** Writes a time in one of Go's layouts, which show how `Mon Jan 2 15:04:05 MST 2006` would look. */

export const monthNames: readonly string[] =
  'January February March April May June July August September October November December'.split(' ');
export const dayNames: readonly string[] = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(
  ' ',
);

/** Longest alternatives first. `Month` and `Janet` are text, as is the `_` of `_2006`. */
export const layoutPattern: RegExp =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|2006|002|0[1-6]|15|__2|_2(?!006)|PM|pm|[Z-]07(?:0000|:00:00|00|:00)?|[.,](?:0+|9+)(?!\d)|[1-5]/g;

type Time = Temporal.ZonedDateTime;

const digits = (value: number, count: number): string =>
  (value < 0 ? '-' : '') + String(Math.abs(value)).padStart(count, '0');

export const nanosecondOf = (time: Time): number =>
  1e6 * time.millisecond + 1e3 * time.microsecond + time.nanosecond;

function offsetText(chunk: string, time: Time): string {
  const offsetSeconds = time.offsetNanoseconds / 1e9;
  if (chunk.startsWith('Z') && offsetSeconds === 0) return 'Z';
  const magnitude = Math.abs(offsetSeconds);
  const parts = [Math.floor(magnitude / 3600), Math.floor(magnitude / 60) % 60, magnitude % 60];
  const shown = parts.slice(0, chunk.replace(/\D/g, '').length / 2).map((part) => digits(part, 2));
  return (offsetSeconds < 0 ? '-' : '+') + shown.join(chunk.includes(':') ? ':' : '');
}

function fractionText(chunk: string, time: Time): string {
  const all = digits(nanosecondOf(time), 9).slice(0, chunk.length - 1);
  const shown = chunk.charAt(1) === '0' ? all : all.replace(/0+$/, '');
  return shown === '' ? '' : chunk.charAt(0) + shown;
}

const monthName = (time: Time): string => monthNames[time.month - 1] ?? '';
const dayName = (time: Time): string => dayNames[time.dayOfWeek % 7] ?? '';

const chunkWriters: Readonly<Record<string, (time: Time) => string>> = {
  January: monthName,
  Jan: (time) => monthName(time).slice(0, 3),
  Monday: dayName,
  Mon: (time) => dayName(time).slice(0, 3),
  '2006': (time) => digits(time.year, 4),
  '06': (time) => digits(Math.max(0, time.year) % 100, 2),
  '01': (time) => digits(time.month, 2),
  '1': (time) => String(time.month),
  '02': (time) => digits(time.day, 2),
  '2': (time) => String(time.day),
  _2: (time) => String(time.day).padStart(2),
  __2: (time) => String(time.dayOfYear).padStart(3),
  '002': (time) => digits(time.dayOfYear, 3),
  '15': (time) => digits(time.hour, 2),
  '03': (time) => digits(time.hour % 12 || 12, 2),
  '3': (time) => String(time.hour % 12 || 12),
  '04': (time) => digits(time.minute, 2),
  '4': (time) => String(time.minute),
  '05': (time) => digits(time.second, 2),
  '5': (time) => String(time.second),
  PM: (time) => (time.hour >= 12 ? 'PM' : 'AM'),
  pm: (time) => (time.hour >= 12 ? 'pm' : 'am'),
};

export function formatTime(layout: string, time: Time, abbreviation: () => string): string {
  return layout.replace(layoutPattern, (chunk) => {
    if (chunk === 'MST') return abbreviation() || offsetText('-0700', time);
    return chunkWriters[chunk]?.(time) ?? (/^[.,]/.test(chunk) ? fractionText : offsetText)(chunk, time);
  });
}
