import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { DeletionFence } from './deletion_fence.ts';

/** A worker whose shard has yet to apply deletion 7. */
function worker(holders: string[] = []) {
  const [clock, applied, learned] = [
    new VirtualClock(),
    Promise.withResolvers<void>(),
    Promise.withResolvers<boolean>(),
  ];
  const view = {
    self: 'a',
    deletions: { last: 7 },
    table: { shards: [{ holders }] },
    learnsOfDeletion: () => learned.promise,
  };
  const fence = new DeletionFence(
    view as never,
    { opening: new Map(), hosted: [0], change: () => applied.promise as never },
    clock,
  );
  const reads: number[] = [];
  const read = (lastDeletion: number) =>
    fence.pass(async () => reads.push(view.deletions.last), lastDeletion);
  return { clock, view, applied, learned, reads, read };
}

test('a node that has been unreachable reads nothing until its shards have applied a deletion', async () => {
  const { clock, applied, reads, read } = worker(['a']);
  const both = Promise.all([read(7), read(0)]);
  clock.advance(60_000);
  await turn();
  assert.deepEqual(reads, []);
  applied.resolve();
  await both;
  assert.deepEqual(reads, [7, 7]);
});

test('a read waits until the worker knows the last deletion of its coordinator', async () => {
  const { view, applied, learned, reads, read } = worker();
  applied.resolve();
  const pending = read(8);
  await turn();
  view.deletions = { last: 8 };
  learned.resolve(true);
  await pending;
  assert.deepEqual(reads, [8]);
});

test('a read fails if the worker does not learn of that deletion', async () => {
  const { applied, learned, reads, read } = worker();
  applied.resolve();
  learned.resolve(false);
  await assert.rejects(read(8), /deletion/);
  assert.deepEqual(reads, []);
});
