import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeSeries } from '../../formats/series/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { NodeMemoryError } from '../../lib/promql/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { errorResponse, okResponse, type Replicas } from '../distributed/index.ts';
import { Engine } from '../promql/index.ts';
import { Queries } from './queries.ts';

/** Evaluates a rule whose peer responds with each of `refusals` first. Resolves with the outcome and the number of requests. */
async function evaluate(refusals: readonly NodeMemoryError[]): Promise<[string, number]> {
  const clock = new VirtualClock();
  const limits = { samplesMax: 10, timeoutMs: 60_000, lookbackMs: 10, isEssential: true };
  const series = { labels: Labels.empty, timestamps: Float64Array.of(0), values: Float64Array.of(1) };
  let requests = 0;
  const replicas: Replicas = {
    assignment: () => ({
      tableVersion: 1,
      whole: [],
      scattered: [{ nodeId: 'n', shards: [0] }],
      missing: [],
    }),
    execute: async () => {
      const refusal = refusals[requests++];
      return [refusal === undefined ? okResponse(encodeSeries([series])) : errorResponse(refusal)];
    },
    newerTable: async () => undefined,
  };
  const queries = new Queries(new Engine({ limits, clock }), () => replicas, { clock, cache: {} as never });
  const range = { startMs: 0, endMs: 0, stepMs: 1, instant: true };
  let outcome: string | undefined;
  void queries
    .vector(
      { ...range, expr: 'x', limits, partialResponse: true, seriesMax: 0 },
      new AbortController().signal,
    )
    .then(
      ({ samples }) => `${samples.length} sample`,
      () => 'failed',
    )
    .then((text) => {
      outcome = text;
    });
  for (; outcome === undefined; clock.advance(100)) await new Promise(setImmediate);
  return [outcome, requests];
}

test('a rule tries twice more for memory that queries hold at a peer, but not if the peer is full', async () => {
  const [behindQueries, full] = [new NodeMemoryError(true), new NodeMemoryError()];
  assert.deepEqual(await evaluate([behindQueries, behindQueries]), ['1 sample', 3]);
  assert.deepEqual(await evaluate([behindQueries, behindQueries, behindQueries]), ['failed', 3]);
  assert.deepEqual(await evaluate([full]), ['failed', 1]);
});
