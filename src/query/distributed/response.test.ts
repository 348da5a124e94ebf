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

test('the kind of a fault arrives also from a node of 0.8.0, which sends only its reason', () => {
  const reasons = {
    doubt: 'has yet to apply a deletion',
    lost: 'lost samples to disk damage (an hour)',
    bucket: 'cannot read the bucket (timeout)',
    unreadable: 'page 7 is damaged',
  };
  for (const [kind, reason] of Object.entries(reasons)) {
    const response = okResponse(new Uint8Array(), { shards: [3], reason } as never);
    assert.deepEqual(openResponse(response).unreadable, { shards: [3], kind, reason });
  }
});

test('the limit that a query has exceeded arrives from another node, also from one of 0.8.0', () => {
  const errors = [new MemoryLimitError(1), new NodeMemoryError(), new TooManySamplesError()];
  for (const [i, { message, limit }] of errors.entries())
    for (const sent of [
      new QueryError('execution', 'reworded', { limit }),
      new QueryError('execution', message),
    ])
      assert.throws(() => openResponse(errorResponse(sent)), { limit: i < 2 ? 'memory' : 'samples' });
});
