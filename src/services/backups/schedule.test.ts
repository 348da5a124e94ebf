import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type BackupRecord, overdueFromMs, withBackup } from './schedule.ts';

const hourMs = 3_600_000;
const days = (...numbers: number[]): number[] => numbers.map((day) => 24 * day);

/** The hours after the last of the backups at which the next one is overdue. */
function overdueAfter(hours: readonly number[]): number | undefined {
  const record = hours.reduce<BackupRecord | undefined>(
    (before, hour) => withBackup(before, hour * hourMs),
    undefined,
  );
  const fromMs = record && overdueFromMs(record);
  return fromMs && fromMs / hourMs - (hours.at(-1) as number);
}

test('a backup is overdue after one and a half of its usual intervals, and at least 36 hours', () => {
  assert.equal(overdueAfter(days(0, 1, 2)), 36);
  assert.equal(overdueAfter(Array.from({ length: 500 }, (_, hour) => hour)), 36);
  assert.equal(overdueAfter(days(0, 7, 14, 14.1, 21)), 252);
  assert.equal(overdueAfter(days(0, 1, 2, 3, 4, 7, 8, 9, 10, 11)), 108, 'only on working days');
  assert.equal(overdueAfter(days(0, 1, 2, 3, 30, 31)), 36, 'after an outage');
  assert.equal(overdueAfter([...days(0, 1, 2, 3_000), 72]), 36, 'after a clock that was ahead');
});

test('trials and occasional backups are no schedule', () => {
  for (const hours of [[0], [0, 0.1, 1, 2, 5, 8], days(0, 1), days(0, 1, 90)])
    assert.equal(overdueAfter(hours), undefined, `${hours}`);
});
