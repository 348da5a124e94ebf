import assert from 'node:assert/strict';
import { test } from 'node:test';
import { okResponse, okResponseInSteps, openResponse } from './response.ts';

test('a large payload is copied into its response in several steps', () => {
  const payload = Buffer.alloc(9e6, 'abcdefg');
  assert.equal([...okResponseInSteps(payload)].length, 2);
  for (const unreadable of [undefined, { shards: [3], reason: 'damaged' }]) {
    const opened = openResponse(okResponse(payload, unreadable));
    assert.ok(payload.equals(opened.payload));
    assert.deepEqual(opened.unreadable, unreadable);
  }
});
