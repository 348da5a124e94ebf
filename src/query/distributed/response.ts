/**
 * The encoding of an executor's result: one status byte, then the payload or the error as JSON. That keeps a query's
 * own error (too many samples, a bad expression) distinct from an unreachable node. If shards were left out or the
 * query is explained, a length-prefixed JSON text with those details precedes the payload.
 */
import { atOnce, CodedError, errorText, InputLimitError, type Steps } from '../../lib/base/index.ts';
import { type ShardFault, StaleTableError } from '../../lib/model/index.ts';
import { SeriesApartError } from '../../lib/promql/index.ts';
import { QueryError, type QueryErrorType } from '../promql/index.ts';
import { type Misplaced, MisplacedSeriesError } from './placement_check.ts';
import type { ShardRead } from './shard_reads.ts';

const okByte = 0;
const errorByte = 1;
const notesByte = 2;
const notesHeaderBytes = 5;
const bytesPerStep = 4 << 20;
const seriesApart = 'series_apart';

/** Shards that are here and could not be read, and why. */
export interface Unreadable extends ShardFault {
  readonly shards: readonly number[];
}

interface WireNotes extends Unreadable {
  readonly reads?: readonly ShardRead[];
}

interface WireError {
  readonly code: string;
  readonly message: string;
  readonly errorType?: QueryErrorType;
  readonly limit?: QueryError['limit'];
  readonly isBehindQueries?: true;
  readonly asked?: number;
  readonly known?: number;
  readonly misplaced?: Misplaced;
}

export function okResponse(
  payload: Uint8Array,
  unreadable?: Unreadable,
  reads?: readonly ShardRead[],
): Uint8Array<ArrayBuffer> {
  return atOnce(okResponseInSteps(payload, unreadable, reads));
}

export function* okResponseInSteps(
  payload: Uint8Array,
  unreadable?: Unreadable,
  reads?: readonly ShardRead[],
): Steps<Uint8Array<ArrayBuffer>> {
  const header =
    (unreadable ?? reads) === undefined
      ? [okByte]
      : notesHeader({ shards: [], kind: 'unreadable', reason: '', ...unreadable, ...(reads && { reads }) });
  const response = new Uint8Array(header.length + payload.length);
  response.set(header);
  for (let at = 0; at < payload.length; at += bytesPerStep) {
    if (at > 0) yield;
    response.set(payload.subarray(at, at + bytesPerStep), header.length + at);
  }
  return response;
}

function notesHeader(notes: WireNotes): Uint8Array {
  const text = new TextEncoder().encode(JSON.stringify(notes));
  const header = new Uint8Array(notesHeaderBytes + text.length);
  header[0] = notesByte;
  new DataView(header.buffer).setUint32(1, text.length, true);
  header.set(text, notesHeaderBytes);
  return header;
}

function wireOf(error: unknown): WireError {
  if (!(error instanceof CodedError)) return { code: 'internal', message: errorText(error) };
  const { code, message } = error;
  if (error instanceof SeriesApartError) return { code: seriesApart, message };
  if (error instanceof MisplacedSeriesError) return { code, message, misplaced: error.misplaced };
  if (error instanceof QueryError) {
    const { errorType, limit, isBehindQueries } = error;
    return { code, message, errorType, limit, ...(isBehindQueries && { isBehindQueries }) };
  }
  // Another replica would refuse the request too.
  if (error instanceof InputLimitError) return { code, message, errorType: 'execution' };
  if (error instanceof StaleTableError) return { code, message, asked: error.asked, known: error.known };
  return { code, message: errorText(error) };
}

export function errorResponse(error: unknown): Uint8Array<ArrayBuffer> {
  const text = new TextEncoder().encode(JSON.stringify(wireOf(error)));
  const response = new Uint8Array(text.length + 1);
  response[0] = errorByte;
  response.set(text, 1);
  return response;
}

export interface Opened {
  readonly payload: Uint8Array;
  readonly unreadable?: Unreadable;
  readonly reads?: readonly ShardRead[];
}

/** Returns a response's payload. Rethrows the executor's QueryError, StaleTableError or CodedError. */
export function openResponse(response: Uint8Array): Opened {
  if (response[0] === okByte) return { payload: response.subarray(1) };
  if (response[0] === notesByte) {
    const size = new DataView(response.buffer, response.byteOffset, response.byteLength).getUint32(1, true);
    const end = notesHeaderBytes + size;
    const text = new TextDecoder().decode(response.subarray(notesHeaderBytes, end));
    const { reads, shards, reason, kind } = JSON.parse(text) as WireNotes;
    return {
      payload: response.subarray(end),
      ...(shards.length === 0 ? {} : { unreadable: { shards, kind, reason } }),
      ...(reads === undefined ? {} : { reads }),
    };
  }
  const wire = JSON.parse(new TextDecoder().decode(response.subarray(1))) as WireError;
  if (wire.errorType !== undefined)
    throw new QueryError(wire.errorType, wire.message, {
      isBehindQueries: wire.isBehindQueries,
      limit: wire.limit,
    });
  if (wire.misplaced !== undefined) throw new MisplacedSeriesError(wire.misplaced);
  if (wire.code === seriesApart) throw new SeriesApartError();
  if (wire.code === 'stale_table') throw new StaleTableError(wire.asked ?? 0, wire.known ?? 0);
  throw new CodedError(wire.code, wire.message);
}
