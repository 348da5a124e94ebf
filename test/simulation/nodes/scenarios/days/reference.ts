/**
 * Prometheus' rule evaluation over what the targets served, with no cluster and no safeguard. It shares no code with the product.
 *
 * Prometheus itself has one race: an evaluation may or may not see a sample that is being stored at that moment. The
 * reference therefore gives a set of states, which has one member unless such a race decides it.
 */
import { isWithin, lookbackMs, type Rule, recentMs, type Span, thresholdAt } from './day.ts';
import type { Reading } from './fleet.ts';

export type State = 'inactive' | 'pending' | 'firing';

export interface Evaluation {
  readonly timeMs: number;
  /** When the group that ran was last edited. */
  readonly editedMs: number;
}

/** By `instance/id`, whose parts are empty if the alert lacks the label: the possible states after each evaluation. */
export type Timelines = Map<string, (readonly State[])[]>;

export interface Inputs {
  /** By instance, for the rule's job. */
  readonly readings: ReadonlyMap<string, readonly Reading[]>;
  /** A sample that arrives this close to an evaluation races with it. */
  readonly raceMs: number;
  /** When queries may fail. Prometheus then keeps a pending alert, and does not see its condition lapse. */
  readonly holds?: readonly Span[];
}

/** The reading that ends the series of a removed target. */
export interface Ending extends Reading {
  readonly isEnding: true;
}

export const alertKey = ({ instance = '', id = '' }: Readonly<Record<string, string | undefined>>): string =>
  `${instance}/${id}`;

/** The series that an expression returns, each with whether it does so however the races end. */
type Result = Map<string, boolean>;

/** The readings in a range before `timeMs` that may be stored by then. The first `stored` of them surely are. */
function visible(
  all: readonly Reading[],
  timeMs: number,
  rangeMs: number,
  raceMs: number,
): { readings: Reading[]; stored: number } {
  const readings = all.filter(
    (one) => one.timeMs > timeMs - rangeMs && one.timeMs <= timeMs && one.sentMs <= timeMs + raceMs,
  );
  return { readings, stored: readings.findLastIndex(({ doneMs }) => doneMs <= timeMs - raceMs) + 1 };
}

/** What an instant selector may find of one source. A failed scrape makes the target's series stale. */
function newest(all: readonly Reading[], timeMs: number, raceMs: number): (Reading | undefined)[] {
  const { readings, stored } = visible(all, timeMs, lookbackMs, raceMs);
  return [readings[stored - 1], ...readings.slice(stored)];
}

function query(rule: Rule, { timeMs, editedMs }: Evaluation, { readings, raceMs }: Inputs): Result {
  const threshold = thresholdAt(rule, editedMs);
  const result: Result = new Map();
  const note = (key: string, outcomes: readonly boolean[]): void => {
    if (outcomes.includes(true)) result.set(key, !outcomes.includes(false));
  };
  const isHigh = (reading: Reading | undefined, id: number): boolean =>
    (reading?.levels?.[id] ?? 0) > threshold;
  const idsOf = (some: readonly (Reading | undefined)[]): Iterable<number> =>
    Array(Math.max(0, ...some.map((one) => one?.levels?.length ?? 0))).keys();
  const sources = [...readings].map(([instance, all]) => ({
    instance,
    all,
    candidates: newest(all, timeMs, raceMs),
  }));
  /** The least and the most that the sources can add up to. */
  const totals = (amountOf: (levels: Uint8Array) => number): number[] =>
    [Math.min, Math.max].map((bound) =>
      sources
        .map(({ candidates }) => bound(...candidates.map((one) => (one?.levels ? amountOf(one.levels) : 0))))
        .reduce((a, b) => a + b, 0),
    );

  switch (rule.kind) {
    case 'down':
      for (const { instance, candidates } of sources) {
        const areDown = candidates.map((one) => one !== undefined && !one.levels && !('isEnding' in one));
        note(`${instance}/`, areDown);
      }
      break;
    case 'level':
      for (const { instance, candidates } of sources)
        for (const id of idsOf(candidates)) {
          const areHigh = candidates.map((one) => isHigh(one, id));
          note(`${instance}/${id}`, areHigh);
        }
      break;
    case 'recent':
      for (const { instance, all } of sources) {
        const { readings: inRange, stored } = visible(all, timeMs, recentMs, raceMs);
        for (const id of idsOf(inRange)) {
          const first = inRange.findIndex((one) => isHigh(one, id));
          if (first >= 0) result.set(`${instance}/${id}`, first < stored);
        }
      }
      break;
    case 'sum':
    case 'recordedSum': {
      const sums = totals((levels) => levels.reduce((a, b) => a + b, 0));
      const areHigh = sums.map((sum) => sum > threshold);
      note('/', areHigh);
      break;
    }
    case 'absent': {
      const areAbsent = totals((levels) => levels.length).map((count) => count === 0);
      note('/', areAbsent);
    }
  }
  return result;
}

interface Alert {
  readonly state: State;
  readonly activeAtMs?: number;
  readonly keepFiringSinceMs?: number;
}

const inactive: Alert = { state: 'inactive' };

function next({ forMs, keepFiringForMs }: Rule, alert: Alert, isTrue: boolean, timeMs: number): Alert {
  const { state, activeAtMs = timeMs, keepFiringSinceMs = timeMs } = alert;
  if (isTrue && state === 'firing') return { state };
  if (isTrue) return timeMs - activeAtMs >= forMs ? { state: 'firing' } : { state: 'pending', activeAtMs };
  const isKept = state === 'firing' && timeMs - keepFiringSinceMs < keepFiringForMs;
  return isKept ? { state, keepFiringSinceMs } : inactive;
}

const isSame = (a: Alert, b: Alert): boolean =>
  a.state === b.state && a.activeAtMs === b.activeAtMs && a.keepFiringSinceMs === b.keepFiringSinceMs;

/**
 * Evaluates the rule for a whole day. `seen` gives the state that a server had, if it is to be followed: where the
 * reference allows that state, it shows how a race ended.
 */
export function evaluateRule(
  rule: Rule,
  evaluations: readonly Evaluation[],
  inputs: Inputs,
  seen: (key: string, timeMs: number) => State | undefined,
): Timelines {
  const results = evaluations.map((evaluation): Result => {
    return evaluation.editedMs < rule.addedMs ? new Map() : query(rule, evaluation, inputs);
  });
  const timelines: Timelines = new Map();
  for (const key of new Set(results.flatMap((result) => [...result.keys()]))) {
    let possible = [inactive];
    const timeline = evaluations.map(({ timeMs }, i) => {
      const isCertain = results[i]?.get(key);
      const outcomes = isCertain === false ? [true, false] : [isCertain === true];
      const all = possible.flatMap((alert) => outcomes.map((isTrue) => next(rule, alert, isTrue, timeMs)));
      const isHeld = ({ activeAtMs = Number.POSITIVE_INFINITY }: Alert): boolean =>
        inputs.holds?.some((hold) => activeAtMs <= hold.fromMs && isWithin(timeMs, hold)) === true;
      all.push(...possible.filter(isHeld));
      const distinct = all.filter((alert, at) => all.findIndex((other) => isSame(alert, other)) === at);
      const followed = distinct.filter(({ state }) => state === seen(key, timeMs));
      possible = followed.length > 0 ? followed : distinct;
      return [...new Set(possible.map(({ state }) => state))];
    });
    timelines.set(key, timeline);
  }
  return timelines;
}
