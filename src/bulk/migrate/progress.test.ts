import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Progress } from './progress.ts';

test('the estimate leaves out the work of an earlier run, and a log gets a line every ten seconds', () => {
  let nowMs = 0;
  const lines: string[] = [];
  const progress = new Progress(
    (text) => lines.push(text),
    { ...systemClock, monotonicMs: () => nowMs },
    false,
  );
  progress.begin('Importing', 10_000, 5000);
  for (nowMs = 5000; nowMs <= 15_000; nowMs += 5000) progress.update(5000 + nowMs / 10, nowMs / 10);
  assert.deepEqual(lines, ['Importing: 60%, 1,000 samples, 100/s, about 40s left\n']);
});
