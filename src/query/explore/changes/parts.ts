/** Finds the part of a metric that changed most: all its series, those with one label value, or a single series. */
import { endsStep, type Steps } from '../../../lib/base/index.ts';
import { type Labels, metadataLabels } from '../../../lib/model/index.ts';
import {
  baselineSteps,
  baselineValuesMin,
  type Deviation,
  deviationOf,
  firstRangeStep,
  leavesBaseline,
  type Noise,
} from './score.ts';

/** One series on the grid. */
export interface Row {
  readonly labels: Labels;
  readonly values: Float64Array;
  /** If present, a part's value is the sum of its values divided by the sum of these, and otherwise the sum alone. */
  readonly weights?: Float64Array;
}

export interface ChangedPart extends Deviation {
  readonly labels: ReadonlyMap<string, readonly string[]>;
}

/** Lower scores are common in noise. */
const scoreMin = 2;
/** Among thousands of single series, some always stand out by chance. */
const singleSeriesWeight = 0.6;
/** How much higher a smaller part must score than a larger one to be named in its place. */
const narrowingGain = 1.25;
const valuesMax = 5;
/** Label values account for a change if they have this share of it. */
const causeShare = 0.8;

/** Writes the value of the rows together into `column`. */
function combine(rows: readonly Row[], column: Float64Array, weightSums: Float64Array): void {
  column.fill(0);
  weightSums.fill(0);
  for (const { values, weights } of rows) {
    for (let at = 0; at < column.length; at++) {
      const value = values[at] as number;
      if (Number.isNaN(value)) continue;
      column[at] = (column[at] as number) + value;
      weightSums[at] = (weightSums[at] as number) + (weights === undefined ? 1 : (weights[at] as number));
    }
  }
  const isMean = rows[0]?.weights !== undefined;
  for (let at = 0; at < column.length; at++) {
    const weight = weightSums[at] as number;
    if (!(weight > 0)) column[at] = Number.NaN;
    else if (isMean) column[at] = (column[at] as number) / weight;
  }
}

/** Scores parts. Its columns hold the part that was scored last. */
class Scorer {
  readonly column: Float64Array;
  readonly weightSums: Float64Array;
  readonly #noise: Noise;

  /** A part that is much younger than its metric, such as a new pod, has not shown its usual variation yet. */
  readonly #valuesMin: number;

  constructor(all: readonly Row[], steps: number, noise: Noise) {
    this.column = new Float64Array(steps);
    this.weightSums = new Float64Array(steps);
    this.#noise = noise;
    combine(all, this.column, this.weightSums);
    const known = this.column.subarray(0, baselineSteps).filter((value) => !Number.isNaN(value)).length;
    this.#valuesMin = Math.max(baselineValuesMin, known / 2);
  }

  /** 0 for a series that stays within the values of its baseline. */
  ofSingle(row: Row): number {
    combine([row], this.column, this.weightSums);
    return leavesBaseline(this.column) ? deviationOf(this.column, this.#noise, this.#valuesMin).score : 0;
  }

  of(rows: readonly Row[]): Deviation {
    combine(rows, this.column, this.weightSums);
    return deviationOf(this.column, this.#noise, this.#valuesMin);
  }
}

/** The rows by each label that has several values. */
export function* groupings<T extends Pick<Row, 'labels'>>(
  rows: readonly T[],
): Steps<Map<string, Map<string, T[]>>> {
  const names = new Set<string>();
  for (const [i, { labels }] of rows.entries()) {
    for (let at = 0; at < labels.flat.length; at += 2) names.add(labels.flat[at] as string);
    if (endsStep(i)) yield;
  }
  const byName = new Map<string, Map<string, T[]>>();
  for (const name of [...names].sort()) {
    if (metadataLabels.has(name)) continue;
    const groups = Map.groupBy(rows, ({ labels }) => labels.get(name));
    if (groups.size > 1) byName.set(name, groups);
    yield;
  }
  return byName;
}

interface Candidate {
  readonly score: number;
  readonly rows: readonly Row[];
  readonly labels: Map<string, readonly string[]>;
}

/** The value of the label that changed most, with up to four that changed alike. */
function* bestValues(name: string, groups: Map<string, Row[]>, scorer: Scorer): Steps<Candidate> {
  const scored: (Deviation & { value: string; rows: Row[] })[] = [];
  for (const [value, rows] of groups) {
    const deviation = scorer.of(rows);
    if (deviation.score >= scoreMin) scored.push({ ...deviation, value, rows });
    yield;
  }
  const [top] = scored.sort((a, b) => b.score - a.score);
  if (top === undefined) return { score: 0, rows: [], labels: new Map() };
  const rises = ({ before, after }: Deviation): boolean => after > before;
  const alike = scored.filter((one) => one.score >= top.score / 2 && rises(one) === rises(top));
  const chosen = alike.length === groups.size ? alike : alike.slice(0, valuesMax);
  const values = chosen.map(({ value }) => value).sort();
  return {
    score: top.score,
    rows: chosen.flatMap(({ rows }) => rows),
    labels: new Map(chosen.length === groups.size ? [] : [[name, values]]),
  };
}

/** The few values of a label that account for most of the change in `rows`, if any. */
function* causingValues(
  rows: readonly Row[],
  groups: Map<string, Row[]>,
  scorer: Scorer,
): Steps<string[] | undefined> {
  const { before } = scorer.of(rows);
  const [whole, wholeWeights] = [scorer.column.slice(), scorer.weightSums.slice()];
  const isMean = rows[0]?.weights !== undefined;
  const shares: [string, number][] = [];
  for (const [value, own] of groups) {
    const usual = scorer.of(own).before;
    let share = 0;
    for (let at = firstRangeStep; at < whole.length; at++) {
      const weight = isMean ? (scorer.weightSums[at] as number) / (wholeWeights[at] as number) : 1;
      // A sum gains all of a series that starts, and loses all of one that stops.
      const [now, then] = [scorer.column[at] as number, usual];
      const difference = isMean ? now - then : (now || 0) - (then || 0);
      share += weight * difference * ((whole[at] as number) - before) || 0;
    }
    if (share > 0) shares.push([value, share]);
    yield;
  }
  shares.sort(([, a], [, b]) => b - a);
  let missing = causeShare * shares.reduce((sum, [, share]) => sum + share, 0);
  for (const [at, [, share]] of shares.slice(0, Math.min(valuesMax, groups.size / 2)).entries()) {
    missing -= share;
    if (missing <= 0) return shares.slice(0, at + 1).map(([value]) => value);
  }
  return undefined;
}

/** Adds the values of further labels that account for the candidate's change. */
function* narrowed({ score, rows: all, labels }: Candidate, scorer: Scorer): Steps<ChangedPart> {
  let rows = all;
  for (const name of (yield* groupings(all)).keys()) {
    const groups = Map.groupBy(rows, (row) => row.labels.get(name));
    if (labels.has(name) || groups.size < 2) continue;
    const values = yield* causingValues(rows, groups, scorer);
    const part = values?.flatMap((value) => groups.get(value) ?? []) ?? [];
    // The largest part dominates any change, so it is named only if it scores about as high as the whole.
    if (values === undefined || scorer.of(part).score < 0.9 * scorer.of(rows).score) continue;
    labels.set(name, values.sort());
    rows = part;
  }
  return { ...scorer.of(rows), score, labels };
}

/** Undefined if no part reaches `scoreMin`. */
export function* changedPart(rows: readonly Row[], noise: Noise): Steps<ChangedPart | undefined> {
  if (rows[0] === undefined) return undefined;
  const scorer = new Scorer(rows, rows[0].values.length, noise);
  const byName = yield* groupings(rows);
  let best: Candidate = { score: scorer.of(rows).score, rows, labels: new Map() };
  let needed = best.score * narrowingGain;
  for (const [name, groups] of byName) {
    const candidate = yield* bestValues(name, groups, scorer);
    if (candidate.score > needed) [best, needed] = [candidate, candidate.score];
  }
  needed = best.score * narrowingGain;
  for (const row of byName.size > 1 ? rows : []) {
    const score = singleSeriesWeight * scorer.ofSingle(row);
    if (score > needed) {
      const labels = new Map([...byName.keys()].map((name) => [name, [row.labels.get(name)]]));
      [best, needed] = [{ score, rows: [row], labels }, score];
    }
    yield;
  }
  return best.score < scoreMin ? undefined : yield* narrowed(best, scorer);
}
