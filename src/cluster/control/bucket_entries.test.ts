import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyTable } from '../ring/shard_table.ts';
import { BoundedSpace } from './bounded_space.ts';
import {
  applyBucketChange,
  type BucketChange,
  bucketEntries,
  emptyPointer,
  splitBucketPointers,
} from './bucket_entries.ts';

test('a pointer needs the next revision and the current epoch, and a recall voids those in flight', () => {
  const space = new BoundedSpace('bucket');
  const apply = (change: BucketChange): boolean => applyBucketChange(space, emptyTable(1), change);
  const point = (revision: number, epoch: number): boolean =>
    apply({
      type: 'pointer',
      shard: 0,
      epoch,
      pointer: { ...emptyPointer, revision, manifest: `m${revision}` },
    });
  const claim = { revision: 1, number: 1, generation: 0, location: 'l', isRecalling: false };
  assert.equal(point(1, 0), false);
  assert.ok(apply({ type: 'claim', claim, pointers: [{ ...emptyPointer, revision: 1 }] }));
  assert.deepEqual([point(3, 0), point(2, 1), point(2, 0), point(2, 0)], [false, false, true, false]);
  const recall = { type: 'claim', claim: { ...claim, revision: 2, isRecalling: true } } as const;
  assert.deepEqual([apply(recall), apply(recall), point(3, 0)], [true, false, false]);
  splitBucketPointers(space);
  assert.deepEqual(
    bucketEntries(space, []).pointers.map(({ manifest }) => manifest),
    ['m2', 'm2'],
  );
});
