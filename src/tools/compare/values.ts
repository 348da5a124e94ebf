/**
 * Decides whether two results agree. Pure.
 *
 * Servers that scrape a target at different moments see one signal, shifted in time and sampled with different noise. Such
 * series are close unless they stay apart for a good part of the time, or one is higher than shift and noise can explain.
 */
import type { Column, Columns } from './results.ts';

export interface Strictness {
  readonly isExact: boolean;
  readonly tolerance: number;
  /** By how many steps one series may lag behind the other. */
  readonly lagSteps: number;
}

export interface Mismatch {
  readonly series: string;
  /** A step that shows the difference. */
  readonly step: number;
  readonly values: readonly [number | undefined, number | undefined];
  /** Set if the other result lacks the series altogether. */
  readonly onlyOn: 0 | 1 | undefined;
}

export interface Judgement {
  readonly series: number;
  readonly isEqual: boolean;
  readonly mismatches: readonly Mismatch[];
}

/** Sums in another order differ in their last digits. */
const rounding = 1e-9;
/** A difference of equal numbers is zero on one side, and rounding noise on the other. */
const roundingNearZero = 1e-12;
/** The share of its steps at which a series may be apart. */
const apartShareMax = 0.1;
const noiseDeviations = 3;
/** Fewer steps give no estimate of the noise. */
const biasStepsMin = 10;

function isSame(a: number | undefined, b: number | undefined): boolean {
  if (Object.is(a, b)) return true;
  if (a === undefined || b === undefined || !Number.isFinite(a - b)) return false;
  return Math.abs(a - b) <= Math.max(roundingNearZero, rounding * Math.max(Math.abs(a), Math.abs(b)));
}

const isFiniteValue = (value: number | undefined): value is number => Number.isFinite(value);

/** Whether the values around a step have nothing in common. Gaps, NaN and infinities match only themselves. */
function isApart(a: Column, b: Column, step: number, { tolerance, lagSteps }: Strictness): boolean {
  const [nearA, nearB] = [a, b].map((column) => column.slice(step - lagSteps, step + lagSteps + 1)) as [
    Column,
    Column,
  ];
  if (nearA.some((x) => nearB.some((y) => isSame(x, y)))) return false;
  const [xs, ys] = [nearA.filter(isFiniteValue), nearB.filter(isFiniteValue)];
  if (xs.length === 0 || ys.length === 0) return true;
  const low = Math.min(Math.max(...xs), Math.max(...ys));
  const high = Math.max(Math.min(...xs), Math.min(...ys));
  return high - low > tolerance * Math.max(Math.abs(low), Math.abs(high));
}

/** A shift by n steps changes the sum of a series by at most n times its span, and noise by a few standard deviations. */
function biasedStep(a: Column, b: Column, { tolerance, lagSteps }: Strictness): number | undefined {
  const pairs = a.flatMap((x, step) => {
    const y = b[step];
    return isFiniteValue(x) && isFiniteValue(y) ? [{ step, x, y }] : [];
  });
  const sum = (term: (pair: { x: number; y: number }) => number): number =>
    pairs.reduce((total, pair) => total + term(pair), 0);
  const span = (values: number[]): number => Math.max(...values) - Math.min(...values);
  if (pairs.length < biasStepsMin) return undefined;
  const excess = sum(({ x, y }) => x - y);
  const explained =
    tolerance * sum(({ x, y }) => Math.max(Math.abs(x), Math.abs(y))) +
    lagSteps * Math.min(span(pairs.map(({ x }) => x)), span(pairs.map(({ y }) => y))) +
    noiseDeviations * Math.sqrt(sum(({ x, y }) => (x - y - excess / pairs.length) ** 2)) +
    roundingNearZero * pairs.length;
  if (Math.abs(excess) <= explained) return undefined;
  return pairs.sort((p, q) => p.x - p.y - (q.x - q.y))[pairs.length >> 1]?.step;
}

function differingStep(a: Column, b: Column, strictness: Strictness): number | undefined {
  const { lagSteps } = strictness;
  const used = [...a.keys()].filter((step) => a[step] !== undefined || b[step] !== undefined);
  const apart = used.filter(
    (step) => step >= lagSteps && step < a.length - lagSteps && isApart(a, b, step, strictness),
  );
  if (apart.length > Math.max(1, apartShareMax * used.length)) return apart[apart.length >> 1];
  return biasedStep(a, b, strictness);
}

export function judge(first: Columns, second: Columns, strictness: Strictness): Judgement {
  const names = new Set([...first.keys(), ...second.keys()]);
  const mismatches: Mismatch[] = [];
  let isEqual = true;
  for (const series of names) {
    const [onA, onB] = [first.get(series), second.get(series)];
    const empty = (onA ?? onB ?? []).map(() => undefined);
    const [a = empty, b = empty] = [onA, onB];
    const unequal = a.findIndex((value, step) => !isSame(value, b[step]));
    if (unequal < 0) continue;
    isEqual = false;
    const step = strictness.isExact ? unequal : differingStep(a, b, strictness);
    if (step === undefined) continue;
    const onlyOn = onA && onB ? undefined : onA ? 0 : 1;
    mismatches.push({ series, step, values: [a[step], b[step]], onlyOn });
  }
  return { series: names.size, isEqual, mismatches };
}
