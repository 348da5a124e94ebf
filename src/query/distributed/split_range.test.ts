import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../../lib/model/index.ts';
import { ExecutionError, MemoryLimitError, QueryError } from '../promql/index.ts';
import type { CoordinatedResult } from './coordinated_result.ts';
import { inPieces } from './split_range.ts';

const dayMs = 86_400_000;
const year = { startMs: 5, endMs: 365 * dayMs, stepMs: dayMs };

/** A query whose value is its time, and that fails as another node would over more than `daysMax`. */
function queryOf(daysMax: number, calls: number[] = []) {
  return async (startMs: number, endMs: number): Promise<CoordinatedResult> => {
    const length = Math.floor((endMs - startMs) / dayMs) + 1;
    calls.push(length);
    if (length > daysMax)
      throw new QueryError('execution', new MemoryLimitError(1).message, { limit: 'memory' });
    const timestamps = Float64Array.from({ length }, (_, i) => startMs + i * dayMs);
    const series = [{ labels: Labels.empty, timestamps, values: timestamps }];
    const stats = { samples: { totalSamples: length, peakSamples: length, workMs: 1 }, timings: {} };
    return {
      value: { type: 'matrix', series },
      warnings: [],
      infos: [`from ${startMs > 5}`],
      stats,
    } as never;
  };
}

test('a range that does not fit into memory is evaluated in pieces, and gives the same steps', async () => {
  const calls: number[] = [];
  const [whole, pieces] = [
    await inPieces(year, 0, queryOf(365)),
    await inPieces(year, 0, queryOf(30, calls)),
  ];
  assert.deepEqual(pieces.value, whole.value);
  assert.deepEqual([pieces.infos, pieces.stats.samples.totalSamples], [['from false', 'from true'], 365]);
  assert.deepEqual(calls.slice(0, 4), [365, 92, 23, 23]);
});

test('other errors, a day that does not fit, and a result above the limit still fail', async () => {
  const calls: number[] = [];
  await assert.rejects(inPieces(year, 0, queryOf(0, calls)), /query.max-memory/);
  assert.equal(calls.length, 6);
  await assert.rejects(inPieces(year, 2000, queryOf(30)), /more than 2000 bytes/);
  await assert.rejects(
    inPieces(year, 0, () => Promise.reject(new ExecutionError('other'))),
    /other/,
  );
});
