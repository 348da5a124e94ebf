import assert from 'node:assert/strict';
import test from 'node:test';
import type { Clock } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { testLimits } from '../distributed/testing/memory_cluster.ts';
import { Engine, type MatrixSeries, MemoryLimitError } from '../promql/index.ts';
import { resultToJson } from '../promql/testing/result_to_json.ts';
import { responseJson } from './response_json.ts';

const never = new AbortController().signal;
const budgetOf = (memoryMax: number, clock: Clock = new VirtualClock(), signal = never) =>
  new Engine({ limits: testLimits, clock }).budgetFor(signal, { memoryMax });

function matrixOf(count: number): { type: 'matrix'; series: MatrixSeries[] } {
  const series = Array.from({ length: count }, (_, i) => ({
    labels: Labels.fromRecord({ __name__: 'ä', i: String(i) }),
    timestamps: Float64Array.from({ length: 100 }, (_, at) => at * 1000),
    values: new Float64Array(100).fill(i / 7),
  }));
  return { type: 'matrix', series };
}

test('an answer is the JSON of its result, whatever its size, with further fields at the end', async () => {
  const options = budgetOf(1e9);
  for (const count of [0, 1, 300]) {
    const value = matrixOf(count);
    const plain = new TextDecoder().decode(await responseJson({ value }, false, {}, options));
    assert.equal(plain, resultToJson({ value }, false));
    const more = new TextDecoder().decode(
      await responseJson({ value }, false, { stats: { a: 1 }, explain: 'x' }, options),
    );
    assert.equal(more, `${plain.slice(0, -1)},"stats":{"a":1},"explain":"x"}`);
  }
});

test('an answer of too many bytes is refused', async () => {
  const options = budgetOf(200_000);
  await assert.rejects(responseJson({ value: matrixOf(300) }, false, {}, options), MemoryLimitError);
});

test('a client that goes away while its answer is made ends that', async () => {
  const abort = new AbortController();
  let nowMs = 0;
  let pauses = 0;
  // Every look at the clock is 30 ms later: a pause after each block of it.
  const clock = {
    nowMs: () => nowMs,
    monotonicMs: () => (nowMs += 30),
    after: (_ms: number, run: () => void) => {
      if (++pauses === 3) abort.abort(new Error('gone'));
      queueMicrotask(run);
      return { cancel: () => undefined };
    },
  };
  const made = responseJson({ value: matrixOf(600) }, false, {}, budgetOf(1e9, clock, abort.signal));
  await assert.rejects(made, /gone/);
  assert.equal(pauses, 3);
});
