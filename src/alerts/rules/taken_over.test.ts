import assert from 'node:assert/strict';
import { test } from 'node:test';
import { endedOnPrometheus } from './taken_over.ts';

test('missed steps are a gap unless they began before a complete takeover', () => {
  const ended = (fromMs: number, lacksInputs: boolean): boolean =>
    endedOnPrometheus({ fromMs }, { atMs: 100, lacksInputs });
  assert.deepEqual([ended(50, false), ended(150, false), ended(50, true)], [true, false, false]);
});
