import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { pause } from './clock.ts';
import type { Random } from './random.ts';
import { backoffMs, type RetryOptions, retry } from './retry.ts';
import { VirtualClock } from './testing/virtual_clock.ts';

const always = (value: number): Random => ({ next: () => value, below: () => 0 });

/** Retries work that fails four times. Resolves with the times of the attempts, and the result or the error. */
async function attempts(options: RetryOptions, onPause?: () => void): Promise<[number[], unknown]> {
  const clock = new VirtualClock();
  const times: number[] = [];
  const outcome = retry(clock, options, async () => {
    if (times.push(clock.monotonicMs()) <= 4) throw new Error(`failure ${times.length}`);
    return 'done';
  }).catch((error: Error) => error.message);
  do {
    await turn();
    onPause?.();
  } while (clock.runNext());
  return [times, await outcome];
}

test('a backoff grows by its factor up to its maximum, and is jittered after that', () => {
  const backoff = { firstMs: 100, maxMs: 300, factor: 1.5 };
  assert.deepEqual(
    [1, 2, 3, 4, 5_000].map((failures) => backoffMs(backoff, failures)),
    [100, 150, 225, 300, 300],
  );
  assert.deepEqual(
    [0, 0.75].map((value) => backoffMs({ ...backoff, jitter: [0.5, 1.5] }, 9, always(value))),
    [150, 375],
  );
  assert.equal(backoffMs({ firstMs: 0 }, 5_000), 0);
});

test('the first attempt is immediate, and the others follow a fixed or growing pause', async () => {
  assert.deepEqual(await attempts({ pauseMs: 10 }), [[0, 10, 20, 30, 40], 'done']);
  const growing = { firstMs: 20, maxMs: 100, jitter: [0, 1] } as const;
  assert.deepEqual(await attempts({ pauseMs: growing, random: always(0.5) }), [[0, 10, 30, 70, 120], 'done']);
});

test('the error that is not retried is thrown', async () => {
  assert.deepEqual(await attempts({ pauseMs: 10, attemptsMax: 2 }), [[0, 10], 'failure 2']);
  const retryIf = (error: unknown, failures: number): boolean => error instanceof Error && failures < 3;
  assert.deepEqual(await attempts({ pauseMs: 10, retryIf }), [[0, 10, 20], 'failure 3']);
});

test('an abort ends the pause and prevents further attempts', async () => {
  const stop = new AbortController();
  const options = { pauseMs: 10, signal: stop.signal };
  assert.deepEqual(await attempts(options, () => stop.abort(new Error('stopped'))), [[0], 'stopped']);
  assert.deepEqual(await attempts(options), [[], 'stopped']);
});

test('a pause resolves when it is aborted', async () => {
  const [clock, stop] = [new VirtualClock(), new AbortController()];
  const paused = pause(clock, 10, stop.signal);
  stop.abort();
  await paused;
  assert.equal(clock.pending, 0);
});
