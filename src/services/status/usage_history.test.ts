import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pointBetween } from './usage_history.ts';

const reading = {
  timeMs: 0,
  cpuSeconds: 1,
  memoryBytes: 40,
  samples: 100,
  queries: 2,
  querySeconds: 1,
  loopDelaySeconds: 0.25,
  diskFreeBytes: 70,
  diskBytes: 100,
};

test('a point has the rates between two readings, and none after a worker restart', () => {
  const later = { ...reading, timeMs: 10_000, cpuSeconds: 6, samples: 400, queries: 6, querySeconds: 3 };
  assert.deepEqual(pointBetween(reading, later), {
    timeMs: 10_000,
    cpuCores: 0.5,
    memoryBytes: 40,
    samplesPerSecond: 30,
    querySeconds: 0.5,
    loopDelaySeconds: 0.25,
    diskUsedBytes: 30,
  });
  assert.partialDeepStrictEqual(pointBetween(reading, { ...reading, timeMs: 1_000, samples: 5 }), {
    samplesPerSecond: null,
    querySeconds: null,
  });
});
