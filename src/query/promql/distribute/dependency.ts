/**
 * Checks a fragment's `dependency`, such as "no instance is in two jobs". No shard can do that alone, so each reports the
 * combinations of these labels that it has read, and the coordinator compares them.
 */
import { endsStep, inSlices, type Steps } from '../../../lib/base/index.ts';
import { keepingLabels, type Labels, LabelsIndex, type SeriesColumns } from '../../../lib/model/index.ts';
import { type Fragment, SeriesApartError } from '../../../lib/promql/index.ts';
import type { Storage } from '../types.ts';
import { wrappedStorage } from '../wrapped_storage.ts';

export type Dependency = NonNullable<Fragment['dependency']>;

/** For each worker. As many as a broadcast side may have. */
const combinationsMax = 50_000;

export function reportedLabels({ dependency }: Fragment): string[] {
  return dependency === undefined ? [] : [...dependency.keys, ...dependency.dependents];
}

/** Adds the combinations of `names` to `found`. A read rejects with SeriesApartError if they are too many. */
export function reportingStorage(storage: Storage, names: readonly string[], found: LabelsIndex): Storage {
  const reduce = keepingLabels(names);
  function* note(series: readonly SeriesColumns[]): Steps<readonly SeriesColumns[]> {
    for (let i = 0; i < series.length; i++) {
      if (found.add(reduce((series[i] as SeriesColumns).labels)) >= combinationsMax)
        throw new SeriesApartError();
      if (endsStep(i)) yield;
    }
    return series;
  }
  return wrappedStorage(storage, async (inner, request, signal) =>
    inSlices(note(await inner.select(request, signal)), request.pace),
  );
}

/** Throws SeriesApartError unless the dependency holds. */
export function* checkDependency({ keys }: Dependency, combinations: readonly Labels[]): Steps<void> {
  const keyOf = keepingLabels(keys);
  const [distinct, distinctKeys] = [new LabelsIndex(), new LabelsIndex()];
  for (const [i, labels] of combinations.entries()) {
    if (distinct.add(labels) !== distinctKeys.add(keyOf(labels))) throw new SeriesApartError();
    if (endsStep(i)) yield;
  }
}
