import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skippedHistory } from './skipped_history.ts';

const dayMs = 86_400_000;
const nowMs = 2000 * dayMs;

function textOf(retentionDays: number, historyDays: number, downDays = 0): string | undefined {
  const [retentionMs, minMs] = [retentionDays * dayMs, nowMs - historyDays * dayMs];
  const expired = { minMs, maxMs: nowMs - retentionMs, retentionMs, neededDays: historyDays + 1 };
  return skippedHistory(expired, nowMs - downDays * dayMs, undefined)?.text;
}

test('skipped history is named, unless the late deletion of a block explains it', () => {
  assert.match(textOf(15, 18) ?? '', /retention of 15d.*--storage.tsdb.retention.time=19d/);
  assert.match(textOf(1, 2) ?? '', /retention of 1d/);
  assert.match(textOf(730, 770) ?? '', /retention of 2y/);
  assert.equal(textOf(15, 16.7), undefined, 'a block of 36 hours');
  assert.equal(textOf(365, 386), undefined, 'a block of 20 days');
  assert.equal(textOf(15, 26, 10), undefined, 'the directory of a Prometheus that died ten days ago');
});
