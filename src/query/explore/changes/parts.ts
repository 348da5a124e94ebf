/** Finds the parts of a metric that changed most: all its series, those with one label value, or a single series. */
import { endsStep, type Steps } from '../../../lib/base/index.ts';
import { type Labels, metadataLabels } from '../../../lib/model/index.ts';
import { type Baseline, baselineOf, baselineSteps, baselineValuesMin } from './baseline.ts';
import { Chance, type Context, type Deviation, deviationOf, type Noise, scoreMin } from './score.ts';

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

/** How much higher a smaller part must score than a larger one to be named in its place. */
const narrowingGain = 1.25;
const valuesMax = 5;
const partsMax = 5;
const churnShiftMax = 0.1;
/** The typical variation of a label's values is taken from this many. */
const [peersMin, peersMax] = [5, 15];
/** Label values share an entry if they reach this share of its score. */
const alikeShare = 0.8;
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

/** The number of rows that are beyond their whole baseline at the step, if most are, and otherwise 1. */
function seriesMoved(rows: readonly Row[], step: number, sign: number): number {
  let count = 0;
  for (const { values, weights } of rows) {
    const value = (sign * (values[step] as number)) / (weights?.[step] ?? 1);
    let isBeyond = !Number.isNaN(value);
    for (let at = 0; at < baselineSteps && isBeyond; at++)
      if ((sign * (values[at] as number)) / (weights?.[at] ?? 1) >= value) isBeyond = false;
    if (isBeyond) count++;
  }
  return count > rows.length / 2 ? count : 1;
}

/** An average shifts a little when series come or go, although none of them changes. */
function isFromChurn(rows: readonly Row[], { before, after }: Deviation): boolean {
  if (rows[0]?.weights === undefined || Math.abs(after / before - 1) > churnShiftMax) return false;
  return rows.every(({ values }) => {
    const first = values.find((value) => !Number.isNaN(value));
    return values.every((value) => value === first || Number.isNaN(value));
  });
}

interface Scored<Key> extends Deviation {
  readonly key: Key;
  readonly rows: readonly Row[];
}

/** Scores parts. Its columns hold the part that was looked at last. */
class Scorer {
  readonly column: Float64Array;
  readonly weightSums: Float64Array;
  /** Compares a part with its own past only. */
  readonly #alone: Context;

  constructor(all: readonly Row[], steps: number, noise: Noise) {
    this.column = new Float64Array(steps);
    this.weightSums = new Float64Array(steps);
    combine(all, this.column, this.weightSums);
    const knownSteps = Math.max(0, baselineSteps - this.#firstStep());
    this.#alone = { noise, knownSteps, peerVariation: 0, chance: [] };
  }

  #firstStep(): number {
    let at = 0;
    while (Number.isNaN(this.column[at])) at++;
    return at;
  }

  baseline(rows: readonly Row[]): Baseline | undefined {
    combine(rows, this.column, this.weightSums);
    // A part that is much younger than its metric, such as a new pod, has not shown its usual variation yet.
    if (baselineSteps - this.#firstStep() < this.#alone.knownSteps / 2) return undefined;
    return baselineOf(this.column, Math.max(baselineValuesMin, this.#alone.knownSteps / 4));
  }

  of(rows: readonly Row[], context: Context = this.#alone): Deviation | undefined {
    const baseline = this.baseline(rows);
    return baseline && this.#deviation(rows, baseline, context);
  }

  #deviation(rows: readonly Row[], baseline: Baseline, context: Context): Deviation | undefined {
    const deviation = deviationOf(this.column, baseline, context, (step, sign) =>
      seriesMoved(rows, step, sign),
    );
    return deviation && !context.noise.isTimestamp && isFromChurn(rows, deviation) ? undefined : deviation;
  }

  *#peerVariation(parts: readonly [unknown, readonly Row[]][]): Steps<number> {
    if (parts.length < peersMin) return 0;
    const stride = Math.ceil(parts.length / peersMax);
    const shares: number[] = [];
    for (const [, rows] of parts.filter((_, at) => at % stride === 0)) {
      const baseline = this.baseline(rows);
      if (baseline?.median) shares.push(baseline.variation / Math.abs(baseline.median));
      yield;
    }
    return shares.sort((a, b) => a - b)[shares.length >> 1] ?? 0;
  }

  /** The parts that changed more than any of them ordinarily does, highest first. */
  *among<Key>(parts: readonly [Key, readonly Row[]][]): Steps<Scored<Key>[]> {
    const context = { ...this.#alone, peerVariation: yield* this.#peerVariation(parts) };
    const chance = new Chance(this.column.length, context);
    const changed: [Key, readonly Row[]][] = [];
    for (const [key, rows] of parts) {
      yield;
      const baseline = this.baseline(rows);
      if (baseline === undefined) continue;
      const deviation = this.#deviation(rows, baseline, context);
      if (deviation !== undefined) changed.push([key, rows]);
      // The score of a relapse allows for the earlier incident already.
      const isRelapse = deviation !== undefined && deviation.score >= scoreMin && deviation.alsoAt.length > 0;
      if (!isRelapse) chance.add(this.column, baseline);
    }
    const ordinary = { ...context, chance: changed.length > 0 ? chance.scores() : [] };
    const scored: Scored<Key>[] = [];
    for (const [key, rows] of changed) {
      const deviation = this.of(rows, ordinary);
      if (deviation !== undefined) scored.push({ ...deviation, key, rows });
      yield;
    }
    return scored.sort((a, b) => b.score - a.score);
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

interface Candidate extends ChangedPart {
  readonly rows: readonly Row[];
}

/** The value of the label that changed most, with up to four that changed alike. No value is named if most changed. */
function bestValues(
  name: string,
  scored: readonly Scored<string>[],
  groups: Map<string, Row[]>,
  scorer: Scorer,
): Candidate | undefined {
  const [top] = scored;
  if (top === undefined) return undefined;
  const rises = ({ before, after }: Deviation): boolean => after > before;
  const reaching = (share: number): Scored<string>[] =>
    scored.filter((one) => one.score >= share * top.score && rises(one) === rises(top));
  const isWhole =
    reaching(0.5).length === groups.size || reaching(0.25).length > Math.max(partsMax, groups.size / 2);
  const chosen = reaching(alikeShare).slice(0, valuesMax);
  const rows = isWhole ? [...groups.values()].flat() : chosen.flatMap((one) => one.rows);
  const together = scorer.of(rows);
  if (together === undefined) return { ...top, labels: new Map([[name, [top.key]]]) };
  const labels = new Map(isWhole ? [] : [[name, chosen.map(({ key }) => key)]]);
  return { ...together, score: top.score, rows, labels };
}

/** The few values of a label that account for most of the change in `rows`, if any. */
function* causingValues(
  rows: readonly Row[],
  groups: Map<string, Row[]>,
  scorer: Scorer,
): Steps<string[] | undefined> {
  const before = scorer.baseline(rows)?.median ?? Number.NaN;
  const [whole, wholeWeights] = [scorer.column.slice(), scorer.weightSums.slice()];
  const isMean = rows[0]?.weights !== undefined;
  const shares: [string, number][] = [];
  for (const [value, own] of groups) {
    const usual = scorer.baseline(own)?.median ?? Number.NaN;
    let share = 0;
    for (let at = baselineSteps; at < whole.length; at++) {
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
function* narrowed(candidate: Candidate, scorer: Scorer): Steps<Candidate> {
  if (candidate.score < scoreMin) return candidate;
  let part = candidate;
  for (const name of (yield* groupings(candidate.rows)).keys()) {
    const groups = Map.groupBy(part.rows, (row) => row.labels.get(name));
    if (part.labels.has(name) || groups.size < 2) continue;
    const values = yield* causingValues(part.rows, groups, scorer);
    if (values === undefined) continue;
    const rows = values.flatMap((value) => groups.get(value) ?? []);
    const deviation = scorer.of(rows);
    // The largest part dominates any change, so it is named only if it scores about as high as the whole.
    if (deviation === undefined || deviation.score < 0.9 * (scorer.of(part.rows)?.score ?? 0)) continue;
    part = { ...deviation, score: part.score, rows, labels: new Map([...part.labels, [name, values]]) };
  }
  return part;
}

/** Adds those of the labels that have one value in the part, such as the only pod that has an error code. */
function located(part: Candidate, names: readonly string[]): ChangedPart {
  const labels = new Map(part.labels);
  for (const name of names) {
    const value = part.rows[0]?.labels.get(name);
    if (value && part.rows.every((row) => row.labels.get(name) === value)) labels.set(name, [value]);
  }
  return { ...part, labels };
}

/** Whether the part contains the series, and its other series changed by a similar factor. */
function changedAlike(part: Candidate, single: Scored<Labels>, scorer: Scorer): boolean {
  const others = part.rows.filter(({ labels }) => labels !== single.key);
  const rest = others.length < part.rows.length ? scorer.of(others) : undefined;
  const size = ({ before, after }: Deviation): number => Math.log(after / before);
  return rest !== undefined && rest.score >= scoreMin && size(rest) / size(single) > 0.5;
}

/** The part that changed most, and then other values of its label: the service that suffers most need not be the cause. */
export function* changedParts(rows: readonly Row[], noise: Noise): Steps<ChangedPart[]> {
  if (rows[0] === undefined) return [];
  const scorer = new Scorer(rows, rows[0].values.length, noise);
  const byName = yield* groupings(rows);
  const [whole] = yield* scorer.among([['', rows]]);
  let best: Candidate | undefined = whole && { ...whole, labels: new Map() };
  let needed = (best?.score ?? 0) * narrowingGain;
  const scored = new Map<string, Scored<string>[]>();
  for (const [name, groups] of byName) {
    const values = yield* scorer.among([...groups]);
    scored.set(name, values);
    const candidate = bestValues(name, values, groups, scorer);
    if (candidate !== undefined && candidate.score > needed) [best, needed] = [candidate, candidate.score];
  }
  if (byName.size > 1 && [...byName.values()].every(({ size }) => size < rows.length)) {
    const [single] = yield* scorer.among(rows.map((row): [Labels, Row[]] => [row.labels, [row]]));
    if (single !== undefined && single.score > (best?.score ?? 0) * narrowingGain) {
      const labels = new Map([...byName.keys()].map((name) => [name, [single.key.get(name)]]));
      best =
        best !== undefined && changedAlike(best, single, scorer)
          ? { ...best, score: single.score }
          : { ...single, labels };
    }
  }
  if (best === undefined) return [];
  const first = yield* narrowed(best, scorer);
  const sizeOf = (name: string): number => byName.get(name)?.size ?? 0;
  const [name = ''] = [...first.labels.keys()].sort((a, b) => sizeOf(b) - sizeOf(a));
  const others = scored.get(name)?.filter(({ key }) => !first.labels.get(name)?.includes(key)) ?? [];
  const parts = [first];
  for (const other of others.slice(0, partsMax - 1))
    parts.push(yield* narrowed({ ...other, labels: new Map([[name, [other.key]]]) }, scorer));
  const places = [byName.has('pod') ? 'pod' : 'instance', 'service'].filter((label) => byName.has(label));
  return parts.map((part) => located(part, places));
}
