/** The difference between two replicas' samples. */
import { type SeriesColumns, type WriteBatch, WriteBatchBuilder } from '../../model/index.ts';

/** The samples at whose series and timestamp only one side has a sample, in batches of about `samplesMax`. */
export function* unsharedSamples(
  ours: readonly SeriesColumns[],
  theirs: readonly SeriesColumns[],
  samplesMax: number,
): Generator<WriteBatch> {
  let builder = new WriteBatchBuilder();
  for (const [side, otherSide] of [
    [ours, theirs],
    [theirs, ours],
  ] as const) {
    const otherTimes = new Map(otherSide.map(({ labels, timestamps }) => [labels.key(), timestamps]));
    for (const series of side) {
      addMissing(builder, series, otherTimes.get(series.labels.key()) ?? []);
      if (builder.sampleCount < samplesMax) continue;
      yield builder.finish();
      builder = new WriteBatchBuilder();
    }
  }
  if (builder.sampleCount > 0) yield builder.finish();
}

function addMissing(builder: WriteBatchBuilder, series: SeriesColumns, otherTimes: ArrayLike<number>): void {
  const { labels, timestamps, values, histograms, startTimes } = series;
  for (let i = 0, other = 0; i < timestamps.length; i++) {
    const timeMs = timestamps[i] as number;
    while (other < otherTimes.length && (otherTimes[other] as number) < timeMs) other++;
    if (otherTimes[other] === timeMs) continue;
    const histogram = histograms?.[i] ?? null;
    if (histogram === null) builder.addFrom(labels, timeMs, values, i, startTimes?.[i]);
    else builder.addHistogram(labels, timeMs, histogram, startTimes?.[i]);
  }
}
