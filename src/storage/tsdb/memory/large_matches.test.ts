import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atOnce } from '../../../lib/base/index.ts';
import { Labels, Matcher, MatchType, SymbolTable } from '../../../lib/model/index.ts';
import { HeadIndex } from './head_index.ts';
import { MatchCache } from './match_cache.ts';

const count = 34_000;
const matchers = [Matcher.create(MatchType.Equal, '__name__', 'm')];

function largeShard() {
  const index = new HeadIndex(new SymbolTable({ symbolsMax: 1e5, bytesMax: 1e7 }), 1, 7_200_000);
  const create = (i: number) =>
    index.create(0, Labels.fromRecord({ __name__: 'm', id: `${(i * 7919) % 100_003}` }));
  const slots = Array.from({ length: count }, (_, i) => create(i));
  const cache = new MatchCache(index);
  const assertFinds = (length: number): void => {
    const ids = Array.from(cache.find(0, matchers).slots, (slot) => index.labels(slot).get('id'));
    assert.equal(new Set(ids).size, length);
    assert.deepEqual(ids, ids.toSorted());
  };
  return { index, create, slots, cache, assertFinds };
}

test('after a large selection was sorted in steps, finding it takes linear work, also after a change', () => {
  const { index, create, slots, cache, assertFinds } = largeShard();
  let reads = 0;
  const labelRun = index.labelRun.bind(index);
  index.labelRun = (slot) => {
    reads++;
    return labelRun(slot);
  };
  assert.deepEqual([cache.count(0, matchers), reads], [count, 0]);
  assert.ok([...cache.sort(0, matchers)].length > 50);
  for (const slot of slots.slice(0, 50)) index.remove(slot);
  Array.from(index.sweep(0));
  for (let i = 0; i < 100; i++) create(count + i);
  reads = 0;
  atOnce(cache.sort(0, matchers));
  cache.find(0, matchers);
  assert.ok(reads < 5 * count, `${reads} reads`);
  assertFinds(count + 50);
});

test('series that come or go during the sort are found or not', () => {
  for (const sweeps of [false, true]) {
    const { index, create, slots, cache, assertFinds } = largeShard();
    const steps = cache.sort(0, matchers);
    steps.next();
    for (const slot of slots.slice(-50)) index.remove(slot);
    if (sweeps) Array.from(index.sweep(0));
    create(count);
    atOnce(steps);
    assertFinds(count - 49);
  }
});
