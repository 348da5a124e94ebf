import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeYaml } from '../../lib/config/index.ts';
import { namedIntervals } from './config_intervals.ts';
import { inTimeInterval } from './time_interval.ts';

test("`Local` is the machine's zone, or UTC if that is unknown", (context) => {
  const yaml =
    '[{name: nine, time_intervals: [{location: Local, times: [{start_time: "09:00", end_time: "10:00"}]}]}]';
  const nine =
    decodeYaml(yaml, namedIntervals('time_intervals'), { file: 'a.yml' }).value[0]?.timeIntervals[0] ??
    assert.fail();
  const { TZ } = process.env;
  context.after(() => (TZ === undefined ? delete process.env['TZ'] : Object.assign(process.env, { TZ })));
  for (const [zone, utcHour] of [
    ['Asia/Tokyo', 0],
    ['America/New_York', 13],
    ['', 9],
  ] as const) {
    process.env['TZ'] = zone;
    const hours = Array.from({ length: 24 }, (_, hour) => hour);
    assert.deepEqual(
      hours.filter((hour) => inTimeInterval(nine, Date.UTC(2026, 6, 1, hour))),
      [utcHour],
    );
  }
});

test("minutes are in the zone's local time", () => {
  const noon = {
    times: [{ startMinute: 12 * 60, endMinute: 12 * 60 + 1 }],
    weekdays: undefined,
    daysOfMonth: undefined,
    months: undefined,
    years: undefined,
  };
  const atMs = Date.UTC(2026, 6, 1, 10, 0);
  assert.ok(inTimeInterval({ ...noon, location: 'Europe/Berlin' }, atMs));
  assert.ok(!inTimeInterval({ ...noon, location: '' }, atMs));
  assert.ok(inTimeInterval({ ...noon, location: '' }, atMs + 2 * 3_600_000));
});

test('a range of weekdays wraps around the end of the week', () => {
  const yaml = '[{name: weekend, time_intervals: [{weekdays: ["friday:monday"]}]}]';
  const weekend =
    decodeYaml(yaml, namedIntervals('time_intervals'), { file: 'a.yml' }).value[0]?.timeIntervals[0] ??
    assert.fail();
  // 1 June 2026 is a Monday.
  assert.deepEqual(
    [1, 2, 3, 4, 5, 6, 7].filter((day) => inTimeInterval(weekend, Date.UTC(2026, 5, day))),
    [1, 5, 6, 7],
  );
});
