import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  MemoryLimitError,
  NodeMemoryError,
  QueryError,
  TooManySamplesError,
} from '../../lib/promql/index.ts';
import { errorResponse, okResponse, okResponseInSteps, openResponse } from './response.ts';

test('a large payload is copied into its response in several steps', () => {
  const payload = Buffer.alloc(9e6, 'abcdefg');
  assert.equal([...okResponseInSteps(payload)].length, 2);
  for (const unreadable of [undefined, { shards: [3], kind: 'lost', reason: 'damaged' } as const]) {
    const opened = openResponse(okResponse(payload, unreadable));
    assert.ok(payload.equals(opened.payload));
    assert.deepEqual(opened.unreadable, unreadable);
  }
});

test('the limit that a query has exceeded arrives from another node', () => {
  const errors = [new MemoryLimitError(1), new NodeMemoryError(), new TooManySamplesError()];
  for (const [i, { limit }] of errors.entries()) {
    const sent = new QueryError('execution', 'reworded', { limit });
    assert.throws(() => openResponse(errorResponse(sent)), { limit: i < 2 ? 'memory' : 'samples' });
  }
});
