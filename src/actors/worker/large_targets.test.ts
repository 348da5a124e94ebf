import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../../model/index.ts';
import { spreadingLabels } from './large_targets.ts';

const of = (labelsAt: (i: number) => Record<string, string>) =>
  spreadingLabels(
    Array.from({ length: 1000 }, (_, i) =>
      Labels.fromRecord({ __name__: 'm', job: 'a', instance: 'b', ...labelsAt(i) }),
    ),
  );

test('the fewest labels that spread most series are chosen', () => {
  assert.deepEqual(
    of((i) => ({ code: `${i % 3}`, path: `${i % 200}` })),
    ['path'],
  );
  assert.deepEqual(
    of((i) => ({ a: `${i % 10}`, b: `${Math.floor(i / 100)}`, c: 'same' })),
    ['a', 'b'],
  );
  assert.deepEqual(
    of((i) => ({ [i % 4 === 0 ? 'node' : 'pod']: `${i}` })),
    ['node', 'pod'],
  );
});

test('metric names and buckets spread nothing, and neither does a label that few series have', () => {
  assert.deepEqual(
    of((i) => ({ __name__: `m${i}`, le: `${i}` })),
    [],
  );
  assert.deepEqual(
    of((i) => ({ path: i < 300 ? `${i}` : '' })),
    [],
  );
});
