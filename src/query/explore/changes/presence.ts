/** Finds series that stopped or started. */
import type { Steps } from '../../../lib/base/index.ts';
import type { Labels } from '../../../lib/model/index.ts';
import { baselineSteps } from './baseline.ts';
import { type ChangedPart, changedParts, groupings, type Row } from './parts.ts';
import { leadSteps } from './score.ts';

/** The first and last step at which a series has a value. */
export interface Lifetime {
  readonly labels: Labels;
  readonly first: number;
  readonly last: number;
}

/** Less than any one series, so that a single one that stops is listed. */
const noise = { floor: 0.03, error: 0, isTimestamp: false, echoSteps: 0, observations: 1 };
const firstChangedStep = baselineSteps - leadSteps;
/** A rollout is listed, but ranks below what it may have broken. */
const replacedScoreMax = 3;
/** Many programs create a series at its first event. */
const startedWeight = 0.6;

/** Series whose label value, such as a pod name, appeared while another disappeared, or the reverse. */
function* replacedSeries(lifetimes: readonly Lifetime[], start: number, end: number): Steps<Set<Lifetime>> {
  const replaced = new Set<Lifetime>();
  for (const groups of (yield* groupings(lifetimes)).values()) {
    const came = [...groups.values()].filter((group) => group.every(({ first }) => first > start));
    const went = [...groups.values()].filter((group) => group.every(({ last }) => last < end));
    if (came.length > 0 && went.length > 0) for (const one of [came, went].flat(2)) replaced.add(one);
    yield;
  }
  return replaced;
}

/** `steps` is the length of the grid. A metric that starts in the baseline counts from then on. */
export function* changedPresence(
  lifetimes: readonly Lifetime[],
  steps: number,
): Steps<ChangedPart | undefined> {
  const earliest = lifetimes.reduce((min, { first }) => Math.min(min, first), steps);
  // Targets are scraped at different moments, so their first samples are up to a step apart.
  const start = earliest < baselineSteps ? earliest + 1 : 0;
  const isChanged = ({ first, last }: Lifetime): boolean =>
    first >= Math.max(firstChangedStep, start + 1) || (last >= firstChangedStep && last < steps - 1);
  if (!lifetimes.some(isChanged)) return undefined;
  const replaced = yield* replacedSeries(lifetimes, start, steps - 1);
  const columns = new Map<number, Float64Array>();
  const rowOf = ({ labels, first, last }: Lifetime): Row => {
    const key = first * steps + last;
    const values =
      columns.get(key) ?? new Float64Array(steps).fill(1, first, last + 1).fill(Number.NaN, 0, start);
    columns.set(key, values);
    return { labels, values };
  };
  const [part] = yield* changedParts(lifetimes.filter((one) => !replaced.has(one)).map(rowOf), noise);
  if (part !== undefined)
    return part.after > part.before ? { ...part, score: startedWeight * part.score } : part;
  const remaining = lifetimes.filter((one) => !replaced.has(one) || (one.first <= start && isChanged(one)));
  const [rollout] = replaced.size === 0 ? [] : yield* changedParts(remaining.map(rowOf), noise);
  return rollout && { ...rollout, score: Math.min(replacedScoreMax, rollout.score) };
}
