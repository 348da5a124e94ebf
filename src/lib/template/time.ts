/** Go's time.Time, with every method that a template can call. Temporal knows the calendar and the zones. */
import { nsPerSecond, TemplateDuration } from './duration.ts';
import { TemplateLimitError, TemplateValueError } from './errors.ts';
import { byteList, bytesOf, int64, integerArg, TemplateInteger } from './integer.ts';
import { TemplateLocation } from './location.ts';
import { dayNames, formatTime, monthNames, nanosecondOf } from './time_layout.ts';
import {
  boundMethod,
  type CallContext,
  type MethodTable,
  stringArg,
  type TemplateFunction,
  type TemplateValue,
  typeName,
} from './value.ts';

/** Milliseconds of Go's zero time, 0001-01-01T00:00:00Z. */
export const zeroTimeMs = -62_135_596_800_000;
const zeroTimeNs = BigInt(zeroTimeMs) * 1_000_000n;
/** For a layout, and for the bytes that a time is appended to. */
const lengthMax = 10_000;

/** A point in time, shown in a zone. */
export class TemplateTime {
  readonly typeName: string = 'time.Time';
  readonly epochNs: bigint;
  readonly location: TemplateLocation;
  #zoned: Temporal.ZonedDateTime | undefined;

  constructor(epochNs: bigint, location: TemplateLocation = TemplateLocation.utc) {
    this.epochNs = epochNs;
    this.location = location;
  }

  /** A float of milliseconds since 1970 is exact to a microsecond at best. */
  static ofMs(epochMs: number, location?: TemplateLocation): TemplateTime {
    const wholeMs = Math.floor(epochMs);
    return new TemplateTime(
      BigInt(wholeMs) * 1_000_000n + BigInt(1000 * Math.round(1000 * (epochMs - wholeMs))),
      location,
    );
  }

  get zoned(): Temporal.ZonedDateTime {
    this.#zoned ??= new Temporal.ZonedDateTime(this.epochNs, this.location.zoneId);
    return this.#zoned;
  }

  in(location: TemplateLocation): TemplateTime {
    return new TemplateTime(this.epochNs, location);
  }

  plus(ns: bigint): TemplateTime {
    return new TemplateTime(this.epochNs + ns, this.location);
  }

  /** Whole units since 1970, rounded down. */
  unix(unitNs: bigint): TemplateInteger {
    return int64((this.epochNs - modulo(this.epochNs, unitNs)) / unitNs);
  }

  method(name: string): TemplateFunction | undefined {
    return boundMethod(methods, this, name);
  }

  format(layout: string): string {
    return formatTime(layout, this.zoned, () => this.location.periodAt(this.zoned).abbreviation);
  }

  toString(): string {
    // `humanizeTimestamp` runs for every alert at every evaluation, and one call of Temporal is faster than ten.
    const iso = this.location === TemplateLocation.utc ? new Temporal.Instant(this.epochNs).toString() : '';
    if (/^\d/.test(iso)) return `${iso.slice(0, 10)} ${iso.slice(11, -1)} +0000 UTC`;
    return this.format('2006-01-02 15:04:05.999999999 -0700 MST');
  }

  /** With as many fractional digits as needed, as Go writes JSON. */
  toRfc3339(): string {
    const { year } = this.zoned;
    if (year < 0 || year > 9999) throw new TemplateValueError('year outside of range [0,9999]');
    return this.format('2006-01-02T15:04:05.999999999Z07:00');
  }
}

const modulo = (value: bigint, unit: bigint): bigint => ((value % unit) + unit) % unit;

export function timeArg(args: readonly TemplateValue[], index: number): TemplateTime {
  const value = args[index] ?? null;
  if (value instanceof TemplateTime) return value;
  throw new TemplateValueError(`wrong type for value; expected time.Time; got ${typeName(value)}`);
}

/** A layout is charged before it is used, since any of its characters may be a field. */
export function layoutArg(args: readonly TemplateValue[], index: number, context: CallContext): string {
  const layout = stringArg(args, index);
  context.charge(layout.length / 8);
  if (layout.length > lengthMax) throw new TemplateLimitError(`layout exceeds ${lengthMax} characters`);
  return layout;
}

function locationArg([value = null]: readonly TemplateValue[]): TemplateLocation {
  if (value instanceof TemplateLocation) return value;
  throw new TemplateValueError(`wrong type for value; expected *time.Location; got ${typeName(value)}`);
}

/** Units are counted from the zero time, in UTC. */
function rounded(time: TemplateTime, unit: bigint, isNearest: boolean): TemplateTime {
  if (unit <= 0n) return time;
  const rest = modulo(time.epochNs - zeroTimeNs, unit);
  return time.plus(isNearest && 2n * rest >= unit ? unit - rest : -rest);
}

function addDate({ zoned, location }: TemplateTime, args: readonly TemplateValue[]): TemplateTime {
  const [years = 0, months = 0, days = 0] = args.map((_, i) => Number(integerArg(args, i)));
  // Temporal would stop at the end of a short month. In Go, 31 January plus a month is in March.
  const first = zoned.toPlainDateTime().with({ day: 1 });
  const wall = first.add({ months: 12 * years + months }).add({ days: zoned.day - 1 + days });
  const wallNs = wall.toZonedDateTime('UTC').epochNanoseconds;
  const offsetAt = (ns: bigint): bigint => BigInt(new TemplateTime(ns, location).zoned.offsetNanoseconds);
  // For a time that the clocks skip or repeat, Go's choice is none of Temporal's: it depends on the sign of the offset.
  return new TemplateTime(wallNs - offsetAt(wallNs - offsetAt(wallNs)), location);
}

function goString({ zoned, location }: TemplateTime): string {
  const { year, month, day, hour, minute, second } = zoned;
  const zone = ['UTC', 'Local'].includes(location.name)
    ? location.name
    : `Location(${JSON.stringify(location.name)})`;
  const fields = [year, `time.${monthNames[month - 1]}`, day, hour, minute, second, nanosecondOf(zoned)];
  return `time.Date(${fields.join(', ')}, time.${zone})`;
}

/** A version, seconds since the zero time, nanoseconds, the offset's minutes (-1 for UTC), and its seconds if it has any. */
function binary(time: TemplateTime): Buffer {
  const offsetSeconds = time.zoned.offsetNanoseconds / 1e9;
  const hasSeconds = offsetSeconds % 60 !== 0;
  const bytes = Buffer.alloc(hasSeconds ? 16 : 15);
  bytes.writeUInt8(hasSeconds ? 2 : 1);
  bytes.writeBigInt64BE(time.unix(nsPerSecond).value - zeroTimeNs / nsPerSecond, 1);
  bytes.writeInt32BE(nanosecondOf(time.zoned), 9);
  bytes.writeInt16BE(time.location === TemplateLocation.utc ? -1 : Math.trunc(offsetSeconds / 60), 13);
  if (hasSeconds) bytes.writeInt8(offsetSeconds % 60, 15);
  return bytes;
}

function appended([start = null]: readonly TemplateValue[], end: Buffer | string): TemplateValue {
  const bytes = start === null ? Buffer.alloc(0) : bytesOf(start);
  if (bytes === undefined)
    throw new TemplateValueError(`wrong type for value; expected []uint8; got ${typeName(start)}`);
  if (bytes.length > lengthMax) throw new TemplateLimitError(`list exceeds ${lengthMax} elements`);
  return byteList(Buffer.concat([bytes, Buffer.from(end)]));
}

/** Go's templates cannot call the methods that return several values: Clock, Date, ISOWeek, Zone and ZoneBounds. */
const methods: MethodTable<TemplateTime> = {
  Year: [0, ({ zoned }) => BigInt(zoned.year)],
  Month: [0, ({ zoned: { month } }) => new TemplateInteger('time.Month', month, monthNames[month - 1])],
  Day: [0, ({ zoned }) => BigInt(zoned.day)],
  Hour: [0, ({ zoned }) => BigInt(zoned.hour)],
  Minute: [0, ({ zoned }) => BigInt(zoned.minute)],
  Second: [0, ({ zoned }) => BigInt(zoned.second)],
  Nanosecond: [0, ({ zoned }) => BigInt(nanosecondOf(zoned))],
  YearDay: [0, ({ zoned }) => BigInt(zoned.dayOfYear)],
  Weekday: [
    0,
    ({ zoned: { dayOfWeek } }) => new TemplateInteger('time.Weekday', dayOfWeek % 7, dayNames[dayOfWeek % 7]),
  ],
  Unix: [0, (time) => time.unix(nsPerSecond)],
  UnixMilli: [0, (time) => time.unix(1_000_000n)],
  UnixMicro: [0, (time) => time.unix(1000n)],
  UnixNano: [0, (time) => time.unix(1n)],

  In: [1, (time, args) => time.in(locationArg(args))],
  UTC: [0, (time) => time.in(TemplateLocation.utc)],
  Local: [0, (time) => time.in(TemplateLocation.named('Local'))],
  Location: [0, (time) => time.location],
  IsDST: [0, ({ location, zoned }) => location.periodAt(zoned).isDst],

  Add: [1, (time, args) => time.plus(integerArg(args, 0))],
  AddDate: [3, addDate],
  Round: [1, (time, args) => rounded(time, integerArg(args, 0), true)],
  Truncate: [1, (time, args) => rounded(time, integerArg(args, 0), false)],
  Sub: [1, ({ epochNs }, args) => new TemplateDuration(epochNs - timeArg(args, 0).epochNs)],
  Before: [1, ({ epochNs }, args) => epochNs < timeArg(args, 0).epochNs],
  After: [1, ({ epochNs }, args) => epochNs > timeArg(args, 0).epochNs],
  Equal: [1, ({ epochNs }, args) => epochNs === timeArg(args, 0).epochNs],
  Compare: [1, ({ epochNs }, args) => BigInt(Math.sign(Number(epochNs - timeArg(args, 0).epochNs)))],
  IsZero: [0, ({ epochNs }) => epochNs === zeroTimeNs],

  Format: [1, (time, args, context) => time.format(layoutArg(args, 0, context))],
  String: [0, (time) => time.toString()],
  GoString: [0, goString],
  MarshalText: [0, (time) => appended([], time.toRfc3339())],
  MarshalJSON: [0, (time) => appended([], `"${time.toRfc3339()}"`)],
  MarshalBinary: [0, (time) => byteList(binary(time))],
  GobEncode: [0, (time) => byteList(binary(time))],
  AppendFormat: [2, (time, args, context) => appended(args, time.format(layoutArg(args, 1, context)))],
  AppendText: [1, (time, args) => appended(args, time.toRfc3339())],
  AppendBinary: [1, (time, args) => appended(args, binary(time))],
};
