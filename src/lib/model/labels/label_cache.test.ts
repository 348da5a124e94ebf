import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import * as fc from 'fast-check';
import { atOnce } from '../../base/index.ts';
import { labelCache, labelCacheBytesDefault } from './label_cache.ts';
import { sortByLabels } from './label_order.ts';
import { Labels, LabelsBuilder } from './labels.ts';
import { LabelsMap } from './labels_map.ts';

const pod = (i: number): Labels => Labels.fromRecord({ job: 'j', pod: `p${i}` });
const text = fc.constantFrom('a', 'b', 'ab', 'A', '__name__', 'é', '\u{1f600}', '\uffff');
const labelSet = fc.dictionary(text, text, { maxKeys: 3 }).map((record) => Labels.fromRecord(record));

beforeEach(() => {
  labelCache.clear();
  labelCache.bytesMax = labelCacheBytesDefault;
});

test('a function is computed once per label set, and an ID from before a clear is not mistaken for a new one', () => {
  let calls = 0;
  const memoized = () =>
    labelCache.memoize('without job', (labels) => {
      calls++;
      return labels.with('job', '');
    });
  const withoutJob = memoized();
  const old = labelCache.intern(pod(1));
  assert.equal(withoutJob(old), memoized()(labelCache.intern(pod(1))));
  assert.equal(calls, 1);
  labelCache.clear();
  assert.equal(`${withoutJob(labelCache.intern(pod(2)))} ${withoutJob(old)}`, '{pod="p2"} {pod="p1"}');
});

test('a series is interned on its second read, and is not confused with the next series in its slot', () => {
  let current = 1;
  const read = labelCache.memoizeSeries(() => pod(current));
  assert.deepEqual([labelCache.has(read(7, 7)), labelCache.has(read(7, 7))], [false, true]);
  current = 2;
  assert.deepEqual([read(7, 7).get('pod'), read(7, 1007).get('pod')], ['p1', 'p2']);
});

test('a full cache keeps its entries and stops growing', () => {
  labelCache.bytesMax = 50_000;
  const first = labelCache.intern(pod(0));
  for (let i = 0; i < 1000; i++) {
    const value = `${i}`.repeat(200);
    const padded = labelCache.memoize(`pad ${i}`, (labels) => labels.with('pad', value));
    assert.equal(padded(labelCache.intern(pod(i))).get('pad'), value);
  }
  assert.ok(labelCache.isFull && labelCache.bytes < 53_000, `${labelCache.bytes} bytes`);
  assert.equal(labelCache.intern(pod(0)), first);
});

test('label sets with equal fingerprints stay distinct', () => {
  const colliding = (i: number): Labels => Labels.withFingerprint(pod(i).flat, -1 - (i % 3));
  const map = new LabelsMap<number>();
  for (let i = 0; i < 100; i++) map.set(labelCache.intern(colliding(i)), i);
  for (let i = 0; i <= 100; i++) assert.equal(map.get(colliding(i)), i < 100 ? i : undefined);
});

test('ranks from earlier sorts of overlapping lists never change a comparison', async () => {
  const copy = ({ flat }: Labels): Labels => Labels.fromSortedFlat(flat);
  const picks = fc.array(fc.array(fc.nat(7), { maxLength: 5 }));
  const property = fc.property(fc.array(labelSet, { minLength: 8 }), picks, (sets, lists) => {
    for (const list of lists) atOnce(sortByLabels(list, (i) => sets[i] as Labels));
    return sets.every((a) =>
      sets.every(
        (b) =>
          Math.sign(a.compare(b)) === Math.sign(copy(a).compare(copy(b))) &&
          a.equals(b) === copy(a).equals(copy(b)),
      ),
    );
  });
  await fc.assert(property, { seed: 1 });
});

test('setting one label gives the same result as LabelsBuilder', async () => {
  const property = fc.property(labelSet, text, fc.oneof(text, fc.constant('')), (labels, name, value) =>
    assert.deepEqual(labels.with(name, value).flat, new LabelsBuilder(labels).set(name, value).labels().flat),
  );
  await fc.assert(property, { seed: 1 });
});

test('equal label sets get the same rank', () => {
  const sets = ['2', '1', '2'].map((a) => Labels.fromRecord({ a }));
  atOnce(sortByLabels([...sets], (labels) => labels));
  const [first, other, same] = sets as [Labels, Labels, Labels];
  assert.ok(first.isRankedWith(same) && first.isRankedWith(other));
  assert.deepEqual([first.compare(same), first.equals(same), first.equals(other)], [0, true, false]);
});
