/** Counts the stored, refused and untranslated data points of one part of an OTLP request. */

import type { DecodedOtlp } from '../../../formats/remote/index.ts';
import { deltaStartTime, type Labels, metricNameLabel, type WriteBatch } from '../../../lib/model/index.ts';
import { SampleVerdict } from '../../tsdb/index.ts';
import type { IngestOutcome } from '../ingest_outcome.ts';
import { tallyOf, type WriteTally } from './write_tally.ts';

/**
 * Two kinds of refused sample do not fail the request:
 *
 * - A sample that the translation generated, which is `target_info` or the zero at a series' start time.
 * - A delta that arrived after a newer delta of its series. The client is told about it in a partial success, as it is
 *   about data points that could not be translated.
 */
export function otlpTally(decoded: DecodedOtlp, outcome: IngestOutcome): WriteTally {
  const { batch, dropped, targetInfoAt } = decoded;
  const places = outcome.verdicts === undefined ? [] : [...batch.refs.keys()];
  const overtaken = places.filter(
    (at) => batch.startTimes?.[at] === deltaStartTime && outcome.verdicts?.[at] === SampleVerdict.outOfOrder,
  );
  const zeroSamplesAt = [...new Set([...(decoded.zeroSamplesAt ?? []), ...targetInfoAt, ...overtaken])];
  const tally = { ...tallyOf({ ...decoded, zeroSamplesAt }, outcome), untranslated: dropped };
  const [first] = overtaken;
  if (first === undefined) return tally;
  const reason = `a delta of ${labelsAt(batch, first)} arrived after a newer one, or after a different one with the same timestamp`;
  const points = overtaken.filter((at) => !isHistogramPart(labelsAt(batch, at))).length;
  return { ...tally, overtaken: { points, reason }, overtakenSamples: overtaken.length };
}

const labelsAt = ({ series, refs }: WriteBatch, at: number): Labels =>
  series.at(refs[at] as number) as Labels;

/** One histogram data point becomes several samples. Only its `_count` sample is counted, so that the point counts once. */
const isHistogramPart = (labels: Labels): boolean => /_(bucket|sum)$/.test(labels.get(metricNameLabel) ?? '');
