import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../lib/base/index.ts';
import { DeliveryFailures } from './delivery_failures.ts';

test('a final failure is listed at once, a retried one after 30 s, and both until a success or the limit', () => {
  let nowMs = 0;
  const failures = new DeliveryFailures({ monotonicMs: () => nowMs } as Clock, 60_000);
  const listed = (): string[] => failures.list().map(({ destination, reason }) => `${destination} ${reason}`);
  failures.failed('mail', '550');
  failures.failed('chat', '502', true);
  assert.deepEqual(listed(), ['mail 550']);
  nowMs = 30_000;
  failures.failed('chat', '503', true);
  assert.deepEqual(listed(), ['mail 550', 'chat 503']);
  nowMs = 61_000;
  assert.deepEqual(listed(), ['chat 503']);
  failures.succeeded('chat');
  assert.deepEqual(listed(), []);
});
