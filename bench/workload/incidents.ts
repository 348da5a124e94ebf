/** A job of 50 pods with noisy and periodic series, and one incident in its last 15 minutes. A seed decides everything. */
import { type Random, seededRandom } from '../../src/lib/base/index.ts';
import { Labels, type SeriesColumns } from '../../src/lib/model/index.ts';

/**
 * In a relapse, the pod was just as bad shortly before the range. A small drop takes 2 to 5% from an availability of 100. A slow tail
 * leaves the mean unchanged. A young job is five to ten minutes old.
 */
export const incidentKinds = [
  'step',
  'spike',
  'stop',
  'bad pod',
  'relapse',
  'small drop',
  'slow tail',
  'young job',
] as const;
export type IncidentKind = (typeof incidentKinds)[number];

export interface Incident {
  readonly series: readonly SeriesColumns[];
  /** The metric family of the cause, and the label values that it is limited to. */
  readonly family: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly description: string;
  readonly startMs: number;
  readonly endMs: number;
}

const [pods, intervalMs, rangeMs, samples] = [50, 15_000, 900_000, 360];
const buckets = [0.05, 0.1, 0.25, 1, Number.POSITIVE_INFINITY];

/** The last seven only distract, except that an availability has the small drop. */
const shapes = [
  'gauge',
  'counter',
  'untyped',
  'histogram',
  'sawtooth',
  'drift',
  'gauge',
  'counter',
  'constant',
  'availability',
  'sporadic',
  'blip',
  'rare',
  'bursty',
  'cron',
] as const;
const affectedShapes: readonly Shape[] = shapes.slice(0, -7);
type Shape = (typeof shapes)[number];

interface Family {
  readonly name: string;
  readonly shape: Shape;
  /** The values of the label `kind`. */
  readonly kinds: readonly string[];
  readonly level: number;
  readonly noise: number;
  /** A wave that all pods share. */
  readonly wave: Float64Array;
  readonly periodSamples: number;
}

const between = (random: Random, low: number, high: number): number => low + (high - low) * random.next();
const logBetween = (random: Random, low: number, high: number): number => low * (high / low) ** random.next();
const normal = (random: Random): number =>
  Math.sqrt(-2 * Math.log(1 - random.next())) * Math.cos(2 * Math.PI * random.next());

function poisson(random: Random, mean: number): number {
  if (mean > 20) return Math.max(0, Math.round(mean + Math.sqrt(mean) * normal(random)));
  let count = 0;
  for (let product = random.next(); product > Math.exp(-mean); product *= random.next()) count++;
  return count;
}

function familyOf(index: number, random: Random): Family {
  const shape = shapes[index % shapes.length] as Shape;
  // Periods from three minutes to a day, and up to 40% either way.
  const [period, phase] = [logBetween(random, 12, 5_760), between(random, 0, 2 * Math.PI)];
  const amplitude = random.next() < 0.7 ? between(random, 0.05, 0.4) : 0;
  return {
    name: `app_${shape}_${index}`,
    shape,
    kinds:
      shape === 'histogram' || random.next() < 0.6
        ? ['']
        : ['a', 'b', 'c', 'd'].slice(0, 2 + random.below(3)),
    level: logBetween(random, 20, 5_000),
    noise: between(random, 0.02, 0.2),
    wave: Float64Array.from(
      { length: samples },
      (_, at) => 1 + amplitude * Math.sin(phase + (2 * Math.PI * at) / period),
    ),
    periodSamples: Math.round(between(random, 20, 240)),
  };
}

/** A gauge's values, or the mean number of a counter's events in each interval. */
function levelsOf(family: Family, random: Random): Float64Array {
  const { shape, noise, wave, periodSamples } = family;
  const level = family.level * logBetween(random, 0.5, 2);
  const offset = random.below(periodSamples);
  let [slow, walk] = [noise * normal(random), 0];
  return wave.map((factor, at) => {
    slow = 0.8 * slow + 0.6 * noise * normal(random);
    const cycle = ((at + offset) % periodSamples) / periodSamples;
    if (shape === 'constant') return Math.round(level);
    if (shape === 'availability') return 100;
    if (shape === 'sporadic') return level * (random.next() < 0.005 ? logBetween(random, 5, 100) : 1);
    if (shape === 'blip') return random.next() < 0.0002 ? 0.5 : 0;
    if (shape === 'rare') return 0.005;
    if (shape === 'cron') return at % periodSamples < 3 ? level : 0;
    if (shape === 'bursty') return level * Math.exp(normal(random));
    if (shape === 'sawtooth') return level * (0.7 + 0.6 * cycle);
    if (shape !== 'drift') return level * factor * Math.exp(slow);
    walk += 0.01 * normal(random);
    return level * Math.exp(walk);
  });
}

function accumulated(values: Float64Array): Float64Array {
  let total = 0;
  return values.map((value) => {
    total += value;
    return total;
  });
}

/**
 * Returns the share of latencies up to `le`. They are exponential, except that `slowShare` of them take 25 times the
 * mean; the others are faster, so that the mean holds.
 */
function shareBelow(le: number, mean: number, slowShare: number): number {
  const fastMean = (mean * (1 - 25 * slowShare)) / (1 - slowShare);
  return (1 - slowShare) * (1 - Math.exp(-le / fastMean)) + (le >= 25 * mean ? slowShare : 0);
}

function canCause(shape: Shape, kind: IncidentKind | 'none'): boolean {
  if (kind === 'small drop') return shape === 'availability';
  return kind === 'slow tail' ? shape === 'histogram' : affectedShapes.includes(shape);
}

function factorOf(kind: IncidentKind | 'none', random: Random): number {
  if (kind === 'stop' || kind === 'slow tail' || kind === 'none') return 1;
  if (kind === 'small drop') return between(random, 0.95, 0.98);
  const size = kind === 'spike' ? between(random, 3, 10) : between(random, 2, 5);
  return kind === 'step' && random.next() < 0.3 ? 1 / size : size;
}

/** The columns of one pod and kind, by the rest of their labels. The incident of a histogram is in its latency. */
function columnsOf(
  family: Family,
  factorAt: (at: number) => number,
  slowShareAt: (at: number) => number,
  random: Random,
): [Record<string, string>, Float64Array][] {
  const { name, shape } = family;
  const affected = levelsOf(family, random).map((level, at) => level * factorAt(at));
  if (shape === 'histogram') {
    const counts = levelsOf(family, random).map((mean) => poisson(random, mean));
    const means = affected.map((level) => (0.03 * level) / family.level);
    const sums = counts.map(
      (count, at) => (means[at] as number) * Math.max(0, count + Math.sqrt(count) * normal(random)),
    );
    return [
      [{ __name__: `${name}_count` }, accumulated(counts)],
      [{ __name__: `${name}_sum` }, accumulated(sums)],
      ...buckets.map((le): [Record<string, string>, Float64Array] => [
        { __name__: `${name}_bucket`, le: String(le).replace('Infinity', '+Inf') },
        accumulated(
          counts.map((count, at) => Math.round(count * shareBelow(le, means[at] as number, slowShareAt(at)))),
        ),
      ]),
    ];
  }
  if (!['counter', 'untyped', 'rare', 'cron'].includes(shape)) return [[{ __name__: name }, affected]];
  const events = accumulated(affected.map((mean) => poisson(random, mean)));
  return [[{ __name__: shape === 'untyped' ? name : `${name}_total` }, events]];
}

/** The job has at least `seriesMin` series. In a third of the seeds, a pod is also replaced at some time. */
export function generateIncident(
  seed: number,
  kind: IncidentKind | 'none',
  seriesMin: number,
  endMs: number,
): Incident {
  const random = seededRandom(seed);
  const families: Family[] = [];
  for (let count = 0; count < seriesMin;) {
    const family = familyOf(families.length, random);
    families.push(family);
    count += pods * family.kinds.length * (family.shape === 'histogram' ? 2 + buckets.length : 1);
  }
  const candidates = families.filter(({ shape }) => canCause(shape, kind));
  const cause = candidates[random.below(candidates.length)] as Family;
  const oneKind = cause.kinds[random.below(cause.kinds.length)] as string;
  const labels: Record<string, string> = {
    ...(!['step', 'spike', 'slow tail'].includes(kind) && { instance: `pod-${random.below(pods - 1)}` }),
    ...(oneKind !== '' && (kind === 'stop' || random.next() < 0.5) && { kind: oneKind }),
  };
  const born = kind === 'young job' ? samples - 20 - random.below(21) : 0;
  // It begins in the first two thirds of the range, or of the later half of a young job. A spike lasts 30 seconds to 2 minutes.
  const span = Math.min(rangeMs / intervalMs, (samples - born) / 2);
  const from = samples - 1 - Math.round(between(random, 1 / 3, 1) * span);
  const to = kind === 'spike' ? from + 2 + random.below(7) : samples;
  const factor = factorOf(kind, random);
  const mended = samples - span - 8;
  const broken = kind === 'relapse' ? mended - 8 - random.below(33) : mended;
  const isDuring = (at: number): boolean => (at >= from && at < to) || (at >= broken && at < mended);
  const replacedAt = random.next() < 1 / 3 ? 20 + random.below(samples - 40) : samples;
  const series: SeriesColumns[] = [];
  for (let pod = 0; pod <= pods; pod++) {
    const [first, last] =
      pod === pods ? [Math.max(born, replacedAt), samples] : [born, pod === pods - 1 ? replacedAt : samples];
    const offsetMs = random.below(intervalMs);
    const times = Float64Array.from(
      { length: samples },
      (_, at) => endMs - offsetMs - (samples - 1 - at) * intervalMs,
    );
    for (const family of first < last ? families : []) {
      for (const own of family.kinds) {
        const target: Record<string, string> = {
          job: 'app',
          instance: `pod-${pod}`,
          ...(own && { kind: own }),
        };
        const isHit =
          family === cause && Object.entries(labels).every(([name, value]) => target[name] === value);
        const end = isHit && kind === 'stop' ? from : last;
        for (const [more, values] of columnsOf(
          family,
          (at) => (isHit && isDuring(at) ? factor : 1),
          (at) => (isHit && isDuring(at) && kind === 'slow tail' ? 0.03 : 0),
          random,
        ))
          series.push({
            labels: Labels.fromRecord({ ...target, ...more }),
            timestamps: times.subarray(first, end),
            values: values.subarray(first, end),
          });
      }
    }
  }
  const description = `${kind} of ${cause.name}${JSON.stringify(labels)} by ${factor.toFixed(1)}`;
  return { series, family: cause.name, labels, description, startMs: endMs - rangeMs, endMs };
}
