/** Finds a target that makes its shard much larger than the others, and the labels that would spread its series. */
import type { Clock } from '../../lib/base/index.ts';
import {
  compareBytes,
  type Labels,
  Matcher,
  MatchType,
  metadataLabels,
  withoutAlerts,
} from '../../lib/model/index.ts';
import type { ClusterView, HostedShards } from '../../storage/shards/index.ts';

/** A smaller target costs more to spread than it unbalances. */
const seriesMin = 50_000;
const timesLargerMin = 4;
const sampleSize = 2_000;
const labelsMax = 3;
/** No more labels are added once no shard would get more than this fraction. */
const evenEnough = 1 / 50;
const activeMs = 5 * 60_000;
/** Sampling walks all of a shard's series, so it is repeated only after this time or this change of their number. */
const sampleAgeMsMax = 10 * 60_000;
const sizeChangeMax = 1 / 20;

export interface LargeTarget {
  readonly job: string;
  readonly instance: string;
  readonly series: number;
  /** The mean of the worker's other shards. */
  readonly usualShardSeries: number;
  /** Empty if no labels spread it. */
  readonly labels: readonly string[];
}

interface Sources {
  readonly hosted: Pick<HostedShards, 'hosted' | 'store' | 'eachActiveSeries'>;
  readonly view: Pick<ClusterView, 'owns'>;
  readonly clock: Clock;
}

interface Sample {
  readonly atMs: number;
  /** The number of series in the whole shard. */
  readonly series: number;
  readonly target: Omit<LargeTarget, 'usualShardSeries'> | undefined;
}

/** By the shard's store. */
const lastSamples = new WeakMap<object, Sample>();

function largestGroup(series: readonly Labels[], names: readonly string[]): Labels[] {
  const groups = Map.groupBy(series, (labels) => names.map((name) => labels.get(name)).join('\0'));
  return [...groups.values()].reduce((a, b) => (b.length > a.length ? b : a), []);
}

/** Greedy: each label is the one that shrinks the largest group most. A histogram's buckets stay together. */
export function spreadingLabels(sample: readonly Labels[]): string[] {
  const names = new Set(sample.flatMap(({ flat }) => flat.filter((_, at) => at % 2 === 0)));
  for (const name of [...metadataLabels, 'job', 'instance', 'le', 'quantile']) names.delete(name);
  const candidates = [...names].sort(compareBytes).slice(0, 100);
  const chosen: string[] = [];
  let largest = sample.length;
  while (chosen.length < labelsMax && largest > sample.length * evenEnough) {
    const sizes = candidates.map((name) => largestGroup(sample, [...chosen, name]).length);
    const least = Math.min(...sizes);
    if (least > largest * 0.9) break;
    chosen.push(candidates[sizes.indexOf(least)] as string);
    largest = least;
  }
  return largest <= sample.length / 2 ? chosen.sort(compareBytes) : [];
}

/** From a sample of each large shard that the worker owns. */
export async function largeTargets(sources: Sources): Promise<LargeTarget[]> {
  const { hosted, view, clock } = sources;
  const sizes = hosted.hosted.flatMap((shard) => {
    const store = view.owns(shard) ? hosted.store(shard) : undefined;
    return store === undefined ? [] : [{ shard, store, series: store.stats().series }];
  });
  const total = sizes.reduce((sum, { series }) => sum + series, 0);
  const found: LargeTarget[] = [];
  for (const { shard, store, series } of sizes) {
    const usualShardSeries = (total - series) / Math.max(1, sizes.length - 1);
    if (series < Math.max(seriesMin, timesLargerMin * usualShardSeries)) continue;
    let last = lastSamples.get(store);
    const nowMs = clock.monotonicMs();
    if (
      last === undefined ||
      nowMs - last.atMs > sampleAgeMsMax ||
      Math.abs(series - last.series) > last.series * sizeChangeMax
    ) {
      last = { atMs: nowMs, series, target: await largestTarget(sources, shard, series) };
      lastSamples.set(store, last);
    }
    if (last.target !== undefined) found.push({ ...last.target, usualShardSeries });
  }
  return found;
}

async function largestTarget(
  { hosted, clock }: Sources,
  shard: number,
  series: number,
): Promise<Sample['target']> {
  const sample: Labels[] = [];
  const stride = Math.ceil(series / sampleSize);
  const matchers = [Matcher.create(MatchType.NotEqual, 'instance', ''), ...withoutAlerts];
  const visit = (labels: Labels): void => void sample.push(labels);
  await hosted.eachActiveSeries({ shard, matchers, sinceMs: clock.nowMs() - activeMs, stride, visit });
  const own = largestGroup(sample, ['job', 'instance']);
  const [first] = own;
  if (first === undefined || own.length * stride < seriesMin) return undefined;
  return {
    job: first.get('job'),
    instance: first.get('instance'),
    series: own.length * stride,
    labels: spreadingLabels(own),
  };
}
