/** The response to an OTLP request, given what was translated and what the shards have stored. */

import type { DecodedOtlp } from '../../formats/remote/index.ts';
import { deltaStartTime, type Labels, metricNameLabel, type WriteBatch } from '../../lib/model/index.ts';
import type { RemoteWriteOutcome } from '../shards/index.ts';
import { SampleVerdict } from '../tsdb/index.ts';
import type { IngestOutcome } from './ingest_outcome.ts';
import { remoteWriteOutcome } from './write_outcome.ts';

/**
 * Two kinds of refused sample do not fail the request: a generated one (`target_info`, a zero at a start time), and a delta that another
 * has overtaken. The latter is reported as a partial success, like the points that were not translated.
 */
export function otlpOutcome(decoded: DecodedOtlp, outcome: IngestOutcome): RemoteWriteOutcome {
  const { batch, dropped, targetInfoAt } = decoded;
  const places = outcome.verdicts === undefined ? [] : [...batch.refs.keys()];
  const overtaken = places.filter(
    (at) => batch.startTimes?.[at] === deltaStartTime && outcome.verdicts?.[at] === SampleVerdict.outOfOrder,
  );
  const zeroSamplesAt = [...new Set([...(decoded.zeroSamplesAt ?? []), ...targetInfoAt, ...overtaken])];
  const response = remoteWriteOutcome({ ...decoded, zeroSamplesAt }, outcome);
  const [first] = overtaken;
  const reason =
    dropped?.reason ??
    (first === undefined
      ? undefined
      : `a delta of ${labelsAt(batch, first)} arrived after a newer one, or after a different one with the same timestamp`);
  if (reason === undefined || response.status === 503) return response;
  const untranslated = dropped?.points ?? 0;
  const points = untranslated + overtaken.filter((at) => !isHistogramPart(labelsAt(batch, at))).length;
  const refused = response.refused + untranslated + overtaken.length;
  return { ...response, refused, dropped: { points: Math.max(1, points), reason } };
}

const labelsAt = ({ series, refs }: WriteBatch, at: number): Labels =>
  series.at(refs[at] as number) as Labels;

/** A classic histogram's point is counted by its `_count` sample. */
const isHistogramPart = (labels: Labels): boolean => /_(bucket|sum)$/.test(labels.get(metricNameLabel) ?? '');
