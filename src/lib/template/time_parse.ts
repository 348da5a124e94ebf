/** Reads a time in one of Go's layouts. Without an offset it is in UTC. */
import { TemplateLocation } from './location.ts';
import { TemplateTime } from './time.ts';
import { dayNames, layoutPattern, monthNames } from './time_layout.ts';

type Field = readonly [name: string, pattern: string];

const anyOf = (names: readonly string[], length?: number): string =>
  `(?i:${names.map((name) => name.slice(0, length)).join('|')})`;
const [two, oneOrTwo] = ['\\d\\d', '\\d\\d?'];

const fields: Readonly<Record<string, Field>> = {
  '2006': ['year', '\\d{4}'],
  '06': ['shortYear', two],
  '01': ['month', two],
  '1': ['month', oneOrTwo],
  January: ['monthName', anyOf(monthNames)],
  Jan: ['monthName', anyOf(monthNames, 3)],
  '02': ['day', two],
  _2: ['day', ` ?${oneOrTwo}`],
  '2': ['day', oneOrTwo],
  '002': ['yearDay', '\\d{3}'],
  __2: ['yearDay', ' {0,2}\\d{1,3}'],
  '15': ['hour', oneOrTwo],
  '03': ['hour12', two],
  '3': ['hour12', oneOrTwo],
  PM: ['half', '[AP]M'],
  pm: ['half', '[ap]m'],
  '04': ['minute', two],
  '4': ['minute', oneOrTwo],
  // A fraction may follow the seconds, whether the layout has one or not.
  '05': ['second', `${two}(?:[.,]\\d+)?`],
  '5': ['second', `${oneOrTwo}(?:[.,]\\d+)?`],
  Monday: ['ignored', anyOf(dayNames)],
  Mon: ['ignored', anyOf(dayNames, 3)],
  MST: ['ignored', '[A-Z]{3,5}'],
};

function fieldOf(chunk: string): Field {
  if (/^[.,]/.test(chunk)) return ['ignored', ''];
  return (
    fields[chunk] ?? [
      'offset',
      `${chunk.startsWith('Z') ? 'Z|' : ''}[+-]${chunk.slice(1).replace(/\d/g, '\\d')}`,
    ]
  );
}

/** Each field has one place, so that a layout of adjacent numbers cannot make a match take exponential time. */
function readFields(layout: string, text: string): Map<string, string> | undefined {
  const found = new Map<string, string>();
  let [layoutAt, textAt] = [0, 0];
  for (const { 0: chunk, index } of layout.matchAll(layoutPattern)) {
    const [name, pattern] = fieldOf(chunk);
    const match = new RegExp(`^${RegExp.escape(layout.slice(layoutAt, index))}(${pattern})`).exec(
      text.slice(textAt),
    );
    if (match === null) return undefined;
    found.set(name, match[1] ?? '');
    [layoutAt, textAt] = [index + chunk.length, textAt + match[0].length];
  }
  return text.slice(textAt) === layout.slice(layoutAt) ? found : undefined;
}

/** Throws RangeError. */
function timeOf(found: ReadonlyMap<string, string>): TemplateTime {
  const number = (name: string, absent: number): number =>
    Number.parseInt(found.get(name) ?? `${absent}`, 10);
  const shortYear = number('shortYear', -1);
  const year = number('year', shortYear < 0 ? 0 : shortYear + (shortYear >= 69 ? 1900 : 2000));
  const monthName = new RegExp(`^${found.get('monthName') ?? ''}`, 'i');
  const month = number('month', 1 + monthNames.findIndex((name) => monthName.test(name)));
  const [hour12, half] = [number('hour12', 0), found.get('half')?.toUpperCase()];
  const hour = number('hour', half === undefined ? hour12 : (hour12 % 12) + (half === 'PM' ? 12 : 0));
  let wall = new Temporal.PlainDateTime(
    year,
    month,
    number('day', 1),
    hour,
    number('minute', 0),
    number('second', 0),
  );
  if (found.has('yearDay')) wall = wall.with({ month: 1, day: 1 }).add({ days: number('yearDay', 1) - 1 });
  if (hour12 > 12 || wall.year !== year) throw new RangeError('out of range');
  const [, fraction = ''] = found.get('second')?.split(/[.,]/) ?? [];
  const location = TemplateLocation.ofOffset((found.get('offset') ?? 'Z').replaceAll(':', '').slice(0, 5));
  const { epochNanoseconds } = wall.toZonedDateTime(location.zoneId);
  return new TemplateTime(epochNanoseconds + BigInt(fraction.slice(0, 9).padEnd(9, '0')), location);
}

/** Undefined when the text does not have the layout, or names no real day or time. */
export function parseTimeLayout(layout: string, text: string): TemplateTime | undefined {
  const found = readFields(layout, text);
  try {
    return found && timeOf(found);
  } catch {
    return undefined;
  }
}
