/** Long synchronous work as a generator that yields wherever it may be paused. The caller decides whether it is. */
import type { Pace } from './pace.ts';

export type Steps<T> = Generator<undefined, T>;

/** Items of work, such as series, that a step handles. */
const itemsPerStep = 1024;

/** Whether a loop yields after the item with this index. */
export function endsStep(index: number): boolean {
  return index % itemsPerStep === itemsPerStep - 1;
}

export function atOnce<T>(steps: Generator<void, T, undefined>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Without a pace, at once. Rejects with the reason of the pace's signal. */
export async function inSlices<T>(
  steps: Generator<void, T, undefined>,
  pace: Pick<Pace, 'due' | 'pause'> | undefined,
): Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (pace?.due === true) await pace.pause();
  }
}

/** A stable merge sort, linear for items that are in order. It may reorder and return `items`. */
export function* sortInSteps<T>(items: T[], compare: (a: T, b: T) => number): Steps<T[]> {
  if (items.length <= 4 * itemsPerStep) return items.sort(compare);
  const middle = items.length >> 1;
  const a = yield* sortInSteps(items.slice(0, middle), compare);
  yield;
  const b = yield* sortInSteps(items.slice(middle), compare);
  if (compare(a.at(-1) as T, b[0] as T) <= 0) return a.concat(b);
  for (let [at, i, j] = [0, 0, 0]; at < items.length; at++) {
    const isOfA = j === b.length || (i < a.length && compare(a[i] as T, b[j] as T) <= 0);
    items[at] = (isOfA ? a[i++] : b[j++]) as T;
    if (endsStep(at)) yield;
  }
  return items;
}
