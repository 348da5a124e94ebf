import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { formatDuration, formatRelative, parseDuration, parseTime } from './time.ts';

test('formatted durations parse back', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 1e11 }), (ms) => parseDuration(formatDuration(ms)) === ms),
    { seed: 1 },
  );
  for (const text of ['', '0s', '5', '1m1h', '-1h', '9999999y'])
    assert.equal(parseDuration(text), undefined, text);
});

test('wall-clock times are read in the zone, on both sides of a daylight saving change', () => {
  assert.equal(parseTime('2025-03-30 01:30', 'Europe/Berlin'), Date.parse('2025-03-30T00:30Z'));
  assert.equal(parseTime('2025-03-30 03:30', 'Europe/Berlin'), Date.parse('2025-03-30T01:30Z'));
  assert.equal(
    parseTime('2025-03-30T03:30:00.250Z', 'Europe/Berlin'),
    Date.parse('2025-03-30T03:30:00.250Z'),
  );
  for (const text of ['', 'soon', '2025-13-01', '2025-01-01 25:00', '2027-02-31', '2027-02-29T00:00Z'])
    assert.equal(parseTime(text, 'UTC'), undefined, text);
});

test('relative times are rounded down', () => {
  assert.deepEqual(
    [-90_000, 7_205_000, 10].map((ms) => formatRelative(ms, 0)),
    ['1m ago', 'in 2h', 'just now'],
  );
});

test('a shortened duration has no milliseconds beside seconds', () => {
  assert.deepEqual(
    [36_709, 60_200, 709].map((ms) => formatDuration(ms, 2)),
    ['37s', '1m', '709ms'],
  );
});
