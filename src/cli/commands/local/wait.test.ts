import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import { targetsText, waitUntilReady } from './wait.ts';

test('a slow start is reported until the cluster is ready', async () => {
  const clock = new VirtualClock();
  const reports: string[] = [];
  const starting = {
    leader: undefined,
    ready: 1,
    targets: 0,
    targetsUp: 0,
    targetsUnknown: 0,
    hasExample: false,
  };
  const ready = { ...starting, leader: 'node-1', ready: 3 };
  const result = waitUntilReady({
    nodeCount: 3,
    targetsDeadlineMs: 10_000,
    look: async () => (clock.monotonicMs() < 100_000 ? starting : ready),
    report: (text) => reports.push(text),
    clock,
    stop: new AbortController().signal,
  });
  do await setImmediate();
  while (clock.runNext());
  assert.equal(await result, ready);
  assert.equal(reports.length, 6);
  assert.equal(reports[5], 'Still starting after 90 s: 1 of 3 nodes ready, no leader yet');
});

test('a target that has not been scraped yet is not counted as down', () => {
  const text = (targets: number, targetsUp: number, targetsUnknown: number) =>
    targetsText({ targets, targetsUp, targetsUnknown });
  assert.deepEqual(
    [text(0, 0, 0), text(1, 0, 1), text(5, 1, 3), text(1, 0, 0)],
    [
      'no targets yet',
      '1 target not scraped yet',
      '1 of 2 targets up, 3 more not scraped yet',
      '0 of 1 targets up',
    ],
  );
});
