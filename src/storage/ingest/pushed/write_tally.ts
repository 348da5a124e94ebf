/**
 * A tally counts the samples of one part that were stored or refused. The sum of a request's tallies gives its HTTP
 * response.
 */

import {
  type DecodedRemoteWrite,
  type Relabeled,
  RemoteRequestError,
} from '../../../formats/remote/index.ts';
import { errorText, InputLimitError, type Logger } from '../../../lib/base/index.ts';
import type { WriteBatch } from '../../../lib/model/index.ts';
import type { RemoteWriteOutcome } from '../../shards/index.ts';
import { SampleVerdict } from '../../tsdb/index.ts';
import type { IngestOutcome } from '../ingest_outcome.ts';

type DroppedPoints = RemoteWriteOutcome['dropped'];

/** The owner of a part sends this to the entry worker as JSON. */
export interface WriteTally {
  readonly samplesWritten: number;
  readonly histogramsWritten: number;
  readonly exemplarsWritten: number;
  readonly exemplarsOutOfOrder: number;
  /** Samples and histograms that were refused permanently, so that a retry would not help. */
  readonly refused: number;
  /** How many of `refused` the decoder refused, for example because of invalid labels. */
  readonly rejected: number;
  // The first error of each kind. The response reports the first of these fields that is set. A limit's error goes
  // before other storage errors, because its text says how to fix the problem.
  readonly unavailableError?: string | undefined;
  readonly decodeError?: string | undefined;
  readonly limitError?: string | undefined;
  readonly storeError?: string | undefined;
  readonly relabeled?: Relabeled | undefined;
  /** The owner refused the part because too many bytes already wait to be stored there. `sumOf` drops this field. */
  readonly isOwnerFull?: true;
  // OTLP data points that are dropped without failing the request.
  readonly untranslated?: DroppedPoints;
  readonly overtaken?: DroppedPoints;
  readonly overtakenSamples?: number;
}

export const emptyTally: WriteTally = {
  samplesWritten: 0,
  histogramsWritten: 0,
  exemplarsWritten: 0,
  exemplarsOutOfOrder: 0,
  refused: 0,
  rejected: 0,
};

/**
 * Clients drop a request that gets status 400, so only an invalid request gets it. Any other error gives 503, which
 * they retry.
 */
export function tallyOfError(error: unknown, log: Logger): WriteTally {
  if (error instanceof RemoteRequestError) return { ...emptyTally, decodeError: errorText(error) };
  if (error instanceof InputLimitError)
    return { ...emptyTally, [error.isTemporary ? 'unavailableError' : 'decodeError']: error.message };
  log.error({ err: error }, 'Failed to process a write; its sender is told to retry');
  return { ...emptyTally, unavailableError: `internal error: ${errorText(error)}` };
}

export function tallyOf(
  { batch, rejected, firstError, zeroSamplesAt = [], relabeled }: DecodedRemoteWrite,
  outcome: IngestOutcome,
): WriteTally {
  const { samplesWritten, histogramsWritten } = writtenOf(batch, outcome, zeroSamplesAt);
  const { unavailable, unavailableReason = 'some shards have no reachable owner' } = outcome;
  const refused = rejected + batch.refs.length - zeroSamplesAt.length - samplesWritten - histogramsWritten;
  const storeError = refused > 0 ? outcome.firstError : undefined;
  return {
    samplesWritten,
    histogramsWritten,
    exemplarsWritten: (batch.exemplars?.length ?? 0) - outcome.exemplarsRefused,
    exemplarsOutOfOrder: outcome.exemplarsOutOfOrder,
    refused,
    rejected,
    unavailableError: unavailable > 0 ? unavailableReason : undefined,
    decodeError: firstError,
    limitError: outcome.limited > 0 ? storeError : undefined,
    storeError,
    relabeled,
  };
}

export function sumOf(a: WriteTally, b: WriteTally): WriteTally {
  return {
    samplesWritten: a.samplesWritten + b.samplesWritten,
    histogramsWritten: a.histogramsWritten + b.histogramsWritten,
    exemplarsWritten: a.exemplarsWritten + b.exemplarsWritten,
    exemplarsOutOfOrder: a.exemplarsOutOfOrder + b.exemplarsOutOfOrder,
    refused: a.refused + b.refused,
    rejected: a.rejected + b.rejected,
    unavailableError: a.unavailableError ?? b.unavailableError,
    decodeError: a.decodeError ?? b.decodeError,
    limitError: a.limitError ?? b.limitError,
    storeError: a.storeError ?? b.storeError,
    relabeled: sumOfRelabeled(a.relabeled, b.relabeled),
    untranslated: sumOfPoints(a.untranslated, b.untranslated),
    overtaken: sumOfPoints(a.overtaken, b.overtaken),
    overtakenSamples: (a.overtakenSamples ?? 0) + (b.overtakenSamples ?? 0),
  };
}

const sumOfPoints = (a: DroppedPoints, b: DroppedPoints): DroppedPoints =>
  a && b ? { points: a.points + b.points, reason: a.reason } : (a ?? b);

function sumOfRelabeled(a: Relabeled | undefined, b: Relabeled | undefined): Relabeled | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const dropped = {
    floats: a.dropped.floats + b.dropped.floats,
    histograms: a.dropped.histograms + b.dropped.histograms,
    exemplars: a.dropped.exemplars + b.dropped.exemplars,
  };
  return { ...b, ...a, dropped, collidingSamples: a.collidingSamples + b.collidingSamples };
}

/**
 * Returns status 503 if any samples should be retried, otherwise 400 if some were refused, and otherwise 204.
 * Out-of-order exemplars cause a 400 only with `reportsExemplars`, which is set for remote write 2.0.
 */
export function responseOf(tally: WriteTally, reportsExemplars: boolean): RemoteWriteOutcome {
  const { samplesWritten, histogramsWritten, exemplarsWritten, relabeled, untranslated } = tally;
  const written = { samplesWritten, histogramsWritten };
  if (tally.unavailableError !== undefined)
    return { status: 503, message: tally.unavailableError, ...written, exemplarsWritten: 0, refused: 0 };
  const dropped = sumOfPoints(untranslated, tally.overtaken);
  const message = messageOf(tally, reportsExemplars);
  return {
    ...(message === undefined ? { status: 204 } : { status: 400, message }),
    ...written,
    exemplarsWritten,
    refused: tally.refused + (untranslated?.points ?? 0) + (tally.overtakenSamples ?? 0),
    ...(relabeled && { relabeled }),
    ...(dropped && { dropped: { points: Math.max(1, dropped.points), reason: dropped.reason } }),
  };
}

function messageOf(tally: WriteTally, reportsExemplars: boolean): string | undefined {
  const { refused, exemplarsOutOfOrder } = tally;
  const first = tally.decodeError ?? tally.limitError ?? tally.storeError;
  if (first === undefined) {
    return reportsExemplars && exemplarsOutOfOrder > 0
      ? `out of order exemplar (${exemplarsOutOfOrder} were refused)`
      : undefined;
  }
  const total = tally.samplesWritten + tally.histogramsWritten + refused;
  const message = refused > 1 ? `${first} (${refused} of ${total} samples were refused)` : first;
  const series = tally.relabeled?.collidingSeries;
  return series
    ? `${message}; the policy's write_relabel_configs gives several series the labels ${series}`
    : message;
}

/**
 * Counts the batch's samples that are stored, duplicates included. It leaves out those at the positions
 * `zeroSamplesAt`, such as the zeros that the decoder generated.
 */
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
