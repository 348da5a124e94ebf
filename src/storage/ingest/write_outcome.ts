/** The response to a remote write request, given what was decoded and what the shards have stored. */

import type { DecodedRemoteWrite, RemoteWriteDecoder } from '../../formats/remote/index.ts';
import type { WriteBatch } from '../../lib/model/index.ts';
import type { RemoteWriteOutcome } from '../shards/index.ts';
import { SampleVerdict } from '../tsdb/index.ts';
import type { IngestOutcome } from './ingest_outcome.ts';

export const nothingWritten: Omit<RemoteWriteOutcome, 'status' | 'message'> = {
  samplesWritten: 0,
  histogramsWritten: 0,
  exemplarsWritten: 0,
  refused: 0,
};

/** The response to the sender: retry samples that were unavailable, and drop those that were refused permanently. */
export function remoteWriteOutcome(
  { batch, rejected, firstError, zeroSamplesAt = [], relabeled }: DecodedRemoteWrite,
  outcome: IngestOutcome,
): RemoteWriteOutcome {
  const written = writtenOf(batch, outcome, zeroSamplesAt);
  const { unavailable } = outcome;
  if (unavailable > 0) {
    const message = outcome.unavailableReason ?? 'some shards have no reachable owner';
    return { status: 503, message, ...written, exemplarsWritten: 0, refused: 0 };
  }
  const asked = batch.refs.length - zeroSamplesAt.length;
  const refused = rejected + asked - written.samplesWritten - written.histogramsWritten;
  const exemplarsWritten = (batch.exemplars?.length ?? 0) - outcome.exemplarsRefused;
  const counts = { ...written, exemplarsWritten, refused, ...(relabeled && { relabeled }) };
  const first = firstError ?? (refused > 0 ? outcome.firstError : undefined);
  if (first === undefined) return { status: 204, ...counts };
  const total = asked + rejected;
  const message = refused > 1 ? `${first} (${refused} of ${total} samples were refused)` : first;
  const series = relabeled?.collidingSeries;
  const cause = series
    ? `; the policy's write_relabel_configs gives several series the labels ${series}`
    : '';
  return { status: 400, message: message + cause, ...counts };
}

/** The responses to requests that were written as one batch. None if anything was refused, since the error may be any one's. */
export function joinedOutcomes(
  decoded: ReturnType<RemoteWriteDecoder['decodeAll']>,
  outcome: IngestOutcome,
): RemoteWriteOutcome[] {
  const {
    ends,
    batch: { histograms },
  } = decoded;
  const whole = remoteWriteOutcome(decoded, outcome);
  if (whole.status === 503) return ends.map(() => ({ ...whole, ...nothingWritten }));
  if (whole.status !== 204 || outcome.exemplarsRefused > 0) return [];
  return ends.map((end, request) => {
    const { samples = 0, exemplars = 0 } = ends[request - 1] ?? {};
    let histogramsWritten = 0;
    if (histograms !== undefined)
      for (let at = samples; at < end.samples; at++) if (histograms.has(at)) histogramsWritten++;
    const samplesWritten = end.samples - samples - histogramsWritten;
    return { ...whole, samplesWritten, histogramsWritten, exemplarsWritten: end.exemplars - exemplars };
  });
}

/** The number of the batch's samples that are stored, excluding synthetic ones. */
function writtenOf(
  { refs, histograms }: WriteBatch,
  { verdicts, firstError }: IngestOutcome,
  zeroSamplesAt: readonly number[],
): Pick<RemoteWriteOutcome, 'samplesWritten' | 'histogramsWritten'> {
  if (verdicts === undefined && histograms === undefined && firstError === undefined) {
    return { samplesWritten: refs.length - zeroSamplesAt.length, histogramsWritten: 0 };
  }
  const isThere = (at: number): boolean => {
    const verdict = verdicts?.[at] ?? SampleVerdict.ok;
    return verdict === SampleVerdict.ok || verdict === SampleVerdict.duplicate;
  };
  let samplesWritten = 0;
  let histogramsWritten = 0;
  const count = (at: number, step: number): void => {
    if (!isThere(at)) return;
    if (histograms?.has(at) !== true) samplesWritten += step;
    else histogramsWritten += step;
  };
  for (let at = 0; at < refs.length; at++) count(at, 1);
  for (const at of zeroSamplesAt) count(at, -1);
  return { samplesWritten, histogramsWritten };
}
