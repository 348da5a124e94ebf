import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { hashModulusMax, Labels, xxHash64 } from '../index.ts';
import { placementKey, placementShard } from './placement.ts';

test('series that differ only in name share a shard, and job and instance alone decide where instance is set', () => {
  const a = Labels.fromRecord({ __name__: 'up', job: 'node', instance: 'a:9100' });
  const b = Labels.fromRecord({ __name__: 'load1', job: 'node', instance: 'a:9100', cpu: '1' });
  assert.equal(placementShard(a, 128), placementShard(b, 128));
  assert.deepEqual(placementKey(b), ['node', 'a:9100']);
  const c = Labels.fromRecord({ __name__: 'job:x:sum', job: 'node' });
  assert.deepEqual(placementKey(c), ['job', 'node']);
});

test('series without instance that differ in what functions drop share a shard', () => {
  const [a, b] = ['counter', 'gauge'].map((type) =>
    Labels.fromRecord({
      __name__: `${type}_of`,
      __type__: type,
      __unit__: `${type}s`,
      job: 'node',
      zone: 'eu',
    }),
  );
  assert.ok(a !== undefined && b !== undefined);
  assert.equal(placementShard(a, 128), placementShard(b, 128));
  assert.deepEqual(placementKey(a), ['job', 'node', 'zone', 'eu']);
});

test('a shard number never changes between versions', () => {
  assert.equal(placementShard(Labels.fromRecord({ job: 'node', instance: 'a:9100' }), 128), 81);
  assert.equal(placementShard(Labels.fromRecord({ __name__: 'x', zone: 'eu' }), 128), 15);
});

test("a shard is the key's 64-bit hash modulo the number of shards", async () => {
  const text = fc.string({ minLength: 1, maxLength: 40, unit: 'binary' });
  const record = fc.dictionary(fc.constantFrom('__name__', 'job', 'instance', 'zone', 'x'), text);
  await fc.assert(
    fc.property(record, fc.integer({ min: 1, max: hashModulusMax }), (pairs, shards) => {
      const labels = Labels.fromRecord(pairs);
      const expected = Number(xxHash64(placementKey(labels)) % BigInt(shards));
      assert.equal(placementShard(labels, shards), expected);
    }),
    { numRuns: 2_000 },
  );
});
