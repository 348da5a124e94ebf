import { ResultsRefusedError } from '../../alerts/rules/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { type IngestOutcome, noVerdict } from '../../storage/ingest/index.ts';
import { SampleVerdict } from '../../storage/tsdb/index.ts';

/** The error of the rule whose results are this range of a batch's samples. */
export function writeError(outcome: IngestOutcome, from: number, to: number): Error | undefined {
  const { verdicts, unavailableReason = '', firstError = 'new series refused' } = outcome;
  const count = (verdict: number): number | undefined =>
    verdicts?.subarray(from, to).filter((one) => one === verdict).length;
  const unavailable = count(noVerdict) ?? outcome.unavailable;
  if (unavailable > 0)
    return new CodedError('unavailable', `${unavailable} samples were not stored: ${unavailableReason}`);
  return (count(SampleVerdict.limited) ?? outcome.limited) > 0
    ? new ResultsRefusedError(firstError)
    : undefined;
}
