/** Compares the series of an import with those that the cluster has, in batches, and passes on the samples to store. */
import { normalized } from '../../../bulk/migrate/index.ts';
import {
  isStaleAt,
  type Labels,
  matchersCovering,
  metricNameLabel,
  pickPoints,
  pointsOf,
  type SeriesColumns,
  seriesOfPoints,
  setStaleNaN,
} from '../../../lib/model/index.ts';
import { sliceOf, type TransferClient } from '../../../storage/transfer/index.ts';
import { overlapMs, type Range } from '../machine/state.ts';
import { originsIn, type SeamSettings } from './origins.ts';
import { choose, type Origin, type Stored } from './seam.ts';

const dayMs = 86_400_000;
const batchMax = { samples: 500_000, series: 2_000, names: 200 } as const;
/** A label with a longer list of values does not narrow the read of a batch. */
const patternLengthMax = 4_000;

type Cluster = Pick<TransferClient, 'info' | 'shardOf' | 'ranges' | 'read'>;
type Produced = SeriesColumns & { readonly origin: Origin };

const nothingStored = (): Stored => ({ times: [], markers: [] });

/** Returns the filter for one period, whose `up` series are `ups`. `onPushed` gets the live series that were pushed to Prometheus. */
export async function seamFilter(
  cluster: Cluster,
  settings: SeamSettings & { readonly memoryShare: number; readonly onPushed: (labels: Labels) => void },
  range: Range,
  ups: Iterable<SeriesColumns>,
): Promise<(series: AsyncIterable<SeriesColumns>) => AsyncIterable<SeriesColumns>> {
  const { beganMs, covered, isVersion2, scrapedJobs, writers, memoryShare } = settings;
  // Most of the history is older than anything that the cluster has.
  let isWhole = range.maxMs < Math.min(beganMs - overlapMs, covered?.results.minMs ?? Infinity);
  for (let shard = 0; isWhole && shard < cluster.info.shards; shard++) {
    const stored = await cluster.ranges(shard, { fromMs: range.minMs, toMs: range.maxMs });
    isWhole = stored.every(({ fromMs, toMs }) => fromMs > range.maxMs || toMs < range.minMs);
  }
  const originOf = isWhole ? undefined : originsIn(ups, settings);
  const recorded = new Set(writers.map(({ rule }) => rule?.metric));
  return async function* (group) {
    let [batch, samples, names] = [[] as Produced[], 0, new Set<string>()];
    for await (const given of group) {
      const [{ labels, timestamps }, last] = [given, given.timestamps.length - 1];
      if (last < 0) continue;
      // The cluster spells `le` and `quantile` as Prometheus 3 does, and each series must continue.
      const normalizes =
        isVersion2 && (scrapedJobs.has(labels.get('job')) || recorded.has(labels.metricName));
      const [series, origin] = [
        normalizes ? { ...given, labels: normalized(labels) } : given,
        originOf?.(given),
      ];
      if (!origin?.isProduced(timestamps[last] as number) && !isStaleAt(series, last))
        settings.onPushed(labels);
      if (origin === undefined) yield series;
      else if ((timestamps[0] as number) >= origin.endMs)
        yield* chosen({ ...series, origin }, nothingStored(), range);
      else {
        const count = batch.push({ ...sliceOf(series, 0, last + 1), origin });
        samples += last + 1;
        const hasRoom = count < batchMax.series && names.add(labels.metricName).size < batchMax.names;
        if (hasRoom && samples < memoryShare * batchMax.samples) continue;
        yield* compared(cluster, batch, range);
        [batch, samples, names] = [[], 0, new Set()];
      }
    }
    yield* compared(cluster, batch, range);
  };
}

/** Reads the cluster's timestamps of these series, from shortly before their samples to shortly after. */
async function* compared(cluster: Cluster, batch: Produced[], range: Range): AsyncGenerator<SeriesColumns> {
  for (const [shard, all] of Map.groupBy(batch, ({ labels }) => cluster.shardOf(labels))) {
    const startMs = Math.min(...all.map(({ timestamps }) => timestamps[0] as number)) - overlapMs;
    const endMs = Math.max(...all.map(({ timestamps }) => timestamps.at(-1) as number)) + overlapMs;
    const matchers = matchersCovering(all.map(({ labels }) => labels));
    const narrow = matchers.filter(
      ({ name, value }) => name === metricNameLabel || value.length <= patternLengthMax,
    );
    const stored = new Map(all.map(({ labels }) => [labels.key(), nothingStored()]));
    // A read must stay within one UTC day.
    for (let fromMs = Math.max(0, startMs); fromMs <= endMs; fromMs += dayMs - (fromMs % dayMs)) {
      const toMs = Math.min(endMs, fromMs - (fromMs % dayMs) + dayMs - 1);
      for await (const one of cluster.read({ shard, selectors: [`{${narrow.join()}}`], fromMs, toMs })) {
        const known = stored.get(one.labels.key());
        if (known === undefined) continue;
        for (let i = 0; i < one.timestamps.length; i++) {
          const ms = one.timestamps[i] as number;
          known.times.push(ms);
          if (isStaleAt(one, i)) known.markers.push(ms);
        }
      }
    }
    for (const series of all) yield* chosen(series, stored.get(series.labels.key()) as Stored, range);
  }
}

function* chosen(series: Produced, stored: Stored, range: Range): Generator<SeriesColumns> {
  const { picks, marker } = choose(series, stored, series.origin, range);
  if (picks.length === 0) return;
  const points = pickPoints(pointsOf(series), picks);
  if (marker !== undefined) {
    setStaleNaN(points.values, marker);
    points.histograms?.set(marker, null);
  }
  yield seriesOfPoints(series.labels, points);
}
