import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ShardHandoff } from './shard_handoff.ts';

test('data expires only when it is confirmed, and new data cancels its deletion', (context) => {
  const handoff = new ShardHandoff(3);
  const cancel = context.mock.fn();
  const expire = (isReleased: boolean) => () => handoff.expire(isReleased, () => ({ cancel }));
  assert.throws(expire(false), /shard 3: only data that other nodes have/);
  handoff.beginTransfer();
  assert.throws(() => handoff.beginTransfer(), /one transfer at a time/);
  assert.throws(expire(true), /\(sending\)/);
  handoff.endTransfer(7);
  assert.throws(() => handoff.beginDeletion(), /only after it has expired/);
  expire(false)();
  handoff.noteListed(true);
  assert.deepEqual(
    [handoff.state, handoff.confirmedEpoch, cancel.mock.callCount()],
    ['unconfirmed', undefined, 1],
  );
});
