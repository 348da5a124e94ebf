import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, type SeriesColumns } from '../../model/index.ts';
import { unsharedSamples } from './unshared_samples.ts';

const series = (name: string, ...times: number[]): SeriesColumns => ({
  labels: Labels.fromRecord({ __name__: name }),
  timestamps: Float64Array.from(times),
  values: Float64Array.from(times, (timeMs) => timeMs * 10),
});

test('the samples that only one side has come in bounded batches', () => {
  const ours = [series('a', 1, 2, 4), series('b', 1), series('c', 7)];
  const theirs = [series('a', 2, 3, 4, 5), series('b', 1), series('d', 8)];
  const batches = Array.from(unsharedSamples(ours, theirs, 2), (batch) =>
    Array.from(
      batch.refs,
      (ref, i) => `${batch.series.at(ref)?.get('__name__')} ${batch.timestamps[i]} ${batch.values[i]}`,
    ),
  );
  assert.deepEqual(batches, [['a 1 10', 'c 7 70'], ['a 3 30', 'a 5 50'], ['d 8 80']]);
  assert.deepEqual([...unsharedSamples(ours, ours, 2)], []);
});
