import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metadataCall } from '../../../actors/index.ts';
import { fromJson, toJson } from '../../../lib/calls/index.ts';
import { CallNetwork } from '../../../lib/calls/testing/index.ts';
import { MatchType } from '../../../lib/model/index.ts';
import { retryAs05, serveRequest05 } from './calls_05.ts';

const refusal = new Error('unknown request kind "call"');
const scope = [[{ type: MatchType.Equal, name: 'team', value: 'shop' }]];
const sent = { kind: 'workers', name: 'metadata', request: { limit: 3 }, scope, deadlineMs: 1_000 } as const;
const peer = {
  nodeId: 'old',
  link: undefined as never,
  request: async (...args: unknown[]) => [toJson(args)],
};

test("a report carries the user's scope in both directions", async () => {
  const [kind, filter] = fromJson<[string, object]>((await retryAs05(refusal, sent, peer))[0]);
  assert.deepEqual([kind, filter], ['report.metadata', { limit: 3, scope }]);
  const { calls, worker } = new CallNetwork().add('a');
  const seen: unknown[] = [];
  worker.handle(metadataCall, (request, context) => {
    seen.push(request, context.scope);
    return [];
  });
  await serveRequest05(
    calls,
    { kind, payload: toJson(filter), shards: [], deadlineMs: 1_000 },
    new AbortController().signal,
  );
  assert.deepEqual(seen, [{ limit: 3 }, scope]);
});

test('a call that 0.5.0 lacks fails by name, and one that failed otherwise is not repeated', async () => {
  const message = 'unknown call "novel": old runs release 0.5.0';
  await assert.rejects(retryAs05(refusal, { ...sent, name: 'novel' }, peer), {
    code: 'unknown_call',
    message,
  });
  await assert.rejects(retryAs05(new Error('no response'), sent, peer), /no response/);
});
