import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ShardTable } from '../../cluster/index.ts';
import { type RetentionReport, unevenRetention } from './retention_reports.ts';

test('each raise of a limit calls for a refill, also if nothing has expired in between', () => {
  const table = { shards: [{ inSync: ['a', 'b'] }] } as unknown as ShardTable;
  const store = (oldestMs: number, retainedFromMs: number): RetentionReport => ({
    bytes: 0,
    confirmedMs: 1_000,
    expiredBeforeMs: oldestMs,
    retainedFromMs,
    limits: `${1_000 - retainedFromMs}/0`,
    oldestMs: [[0, oldestMs]],
  });
  const marks = [500, 300, 100].map((retainedFromMs) => {
    const reports = new Map([
      ['a', [store(100, 100)]],
      ['b', [store(500, retainedFromMs)]],
    ]);
    return unevenRetention(table, reports, 1_000)[0]?.refillMark;
  });
  assert.deepEqual(marks, [undefined, '500/700/0', '500/900/0']);
});
