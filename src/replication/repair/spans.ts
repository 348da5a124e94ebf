/** Splits a time range so that a shard's samples can be read one piece at a time. */
import type { ShardStats, TimeRange } from '../../tsdb/index.ts';

/** On average, if the samples are spread evenly between the shard's oldest and newest. */
const samplesPerSpan = 250_000;
/** Bounds a span where they are not. */
const spanMsMax = 86_400_000;

/** The spans cover the range exactly. The time before the oldest sample is one span, and so is the time after the newest. */
export function* spansOf(
  range: TimeRange,
  stats: Pick<ShardStats, 'samples' | 'minTimeMs' | 'maxTimeMs'> | undefined,
): Generator<TimeRange> {
  const { samples = 0, minTimeMs = Infinity, maxTimeMs = -Infinity } = stats ?? {};
  const evenMs = Math.ceil(((maxTimeMs - minTimeMs + 1) * samplesPerSpan) / samples);
  const spanMs = samples <= samplesPerSpan ? evenMs : Math.min(evenMs, spanMsMax);
  for (let { fromMs } = range; fromMs <= range.toMs; ) {
    let endMs = fromMs + spanMs;
    if (fromMs > maxTimeMs) endMs = Infinity;
    else if (fromMs < minTimeMs) endMs = minTimeMs;
    yield { fromMs, toMs: Math.min(endMs - 1, range.toMs) };
    fromMs = endMs;
  }
}
