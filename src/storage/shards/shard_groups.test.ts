import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Matcher } from '../../lib/model/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { ShardGroups } from './shard_groups.ts';

test('shards are counted again after a minute, and for other shards or series', () => {
  const clock = new VirtualClock();
  const groups = new ShardGroups(clock);
  let counted = 0;
  const ask = (shards: readonly number[], name = 'x', each = 120): readonly (readonly number[])[] =>
    groups.of(shards, { selections: [[Matcher.create('=', '__name__', name)]], spanMs: 0 }, () => {
      counted++;
      return each;
    }).groups;
  assert.deepEqual(ask([1, 2, 3, 4, 5]), [[1, 2], [3, 4], [5]]);
  assert.deepEqual(ask([1, 2, 3, 4, 5]), [[1, 2], [3, 4], [5]]);
  assert.equal(counted, 5);
  assert.deepEqual(ask([1, 2, 3, 4, 6]), [[1, 2], [3, 4], [6]]);
  assert.deepEqual(ask([1, 2], 'y', 0), [[1, 2]]);
  assert.equal(counted, 12);
  clock.advance(60_000);
  assert.deepEqual(ask([1, 2, 3, 4, 6], 'x', 1000), [[1], [2], [3], [4], [6]]);
});

test('of a longer time range fewer shards are read at a time', () => {
  const groups = new ShardGroups(new VirtualClock());
  const over = (hours: number) =>
    groups.of([1, 2, 3, 4], { selections: [[]], spanMs: hours * 3_600_000 }, () => 10).groups;
  assert.deepEqual(over(2), [[1, 2, 3, 4]]);
  assert.deepEqual(over(24), [[1, 2, 3], [4]]);
  assert.deepEqual(over(168), [[1], [2], [3], [4]]);
});
