/** Whether a moment lies in a configured time interval, on the calendar of the interval's zone. */
import { timeZoneId } from '../../lib/config/index.ts';
import type { TimeInterval } from './config.ts';

type Range = { readonly begin: number; readonly end: number };

/** A range that ends before it begins wraps around, which the configuration allows only for weekdays. */
function within(ranges: readonly Range[] | undefined, value: number): boolean {
  return (
    ranges === undefined ||
    ranges.some(({ begin, end }) =>
      begin <= end ? value >= begin && value <= end : value >= begin || value <= end,
    )
  );
}

/** Negative days count from the month's end; a range that lies outside the month holds no day of it. */
function withinDays(ranges: readonly Range[] | undefined, time: Temporal.ZonedDateTime): boolean {
  if (ranges === undefined) return true;
  const place = (day: number): number => (day < 0 ? time.daysInMonth + day + 1 : day);
  return ranges.some(({ begin, end }) => {
    const first = place(begin);
    if (first > time.daysInMonth) return false;
    return time.day >= Math.max(1, first) && time.day <= Math.min(time.daysInMonth, place(end));
  });
}

export function inTimeInterval(interval: TimeInterval, nowMs: number): boolean {
  const { times, location } = interval;
  const zone = timeZoneId(location);
  if (zone === undefined) throw new Error(`unknown time zone ${location}`);
  const time = Temporal.Instant.fromEpochMilliseconds(Math.floor(nowMs)).toZonedDateTimeISO(zone);
  const minute = time.hour * 60 + time.minute;
  const inTimes =
    times === undefined ||
    times.some(({ startMinute, endMinute }) => minute >= startMinute && minute < endMinute);
  return (
    inTimes &&
    withinDays(interval.daysOfMonth, time) &&
    within(interval.months, time.month) &&
    within(interval.weekdays, time.dayOfWeek % 7) &&
    within(interval.years, time.year)
  );
}
