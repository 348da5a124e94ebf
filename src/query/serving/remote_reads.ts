/**
 * The remote reads and federation requests that a worker serves. A streamed response reads its next batch of series only
 * when the client has taken the one before.
 */

import {
  decodeReadRequest,
  frames,
  type ReadQuery,
  type ReadRequest,
  RemoteRequestError,
  SampledResponse,
} from '../../formats/remote/index.ts';
import { type Clock, CodedError, concatBytes, errorText, inSlices } from '../../lib/base/index.ts';
import { AnchoredRegex, type SeriesColumns, seriesWithin } from '../../lib/model/index.ts';
import { collectingAfter } from '../../lib/promql/index.ts';
import { blockedQueryCode } from '../../storage/policy/index.ts';
import type {
  FederateOutcome,
  FederateSpec,
  RemoteReadPart,
  RemoteReadSpec,
  RemoteReadStart,
} from '../../storage/shards/index.ts';
import { type ClusterRead, lossWarnings, selectInBatches } from '../distributed/index.ts';
import { assertReadAllowed } from './blocked_queries.ts';
import { beginRead, type ReadDeps } from './cluster_reads.ts';
import { federate } from './federation.ts';
import { plainSamplesFor } from './plain_samples.ts';

/** The deadline for selecting one batch. */
const selectDeadlineMs = 60_000;
/** The target size of a response part, and the time limit for building one. */
const partBytes = 1 << 20;
const partMs = 5;
/** Maximum responses in progress; the control thread's limit is lower. */
const sessionsMax = 10_000;

interface Session {
  readonly abort: AbortController;
  frames: AsyncGenerator<Uint8Array> | undefined;
  endRead?: () => void;
}

interface Deps extends ReadDeps {
  readonly clock: Clock;
}

export class RemoteReads {
  readonly #deps: Deps;
  readonly #sessions = new Map<number, Session>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Never rejects because of an invalid request. */
  async start(id: number, spec: RemoteReadSpec): Promise<RemoteReadStart> {
    if (this.#sessions.size >= sessionsMax) {
      return { type: 'refused', status: 503, message: 'too many concurrent remote reads' };
    }
    const session: Session = { abort: new AbortController(), frames: undefined };
    this.#sessions.set(id, session);
    let isStreamed = false;
    try {
      const request = AnchoredRegex.ofRequest(() => decodeReadRequest(spec.body, spec.externalLabels));
      if (spec.blocked !== undefined)
        for (const query of request.queries) assertReadAllowed(query, spec.blocked);
      const read = beginRead(this.#deps, spec, selectDeadlineMs, session.abort.signal);
      session.endRead = read.end;
      let doubt: { readonly warning: string } | undefined;
      for (const { matchers, fromMs, toMs } of request.queries) {
        const { lost, expired, hasOnlyDoubts } = lossWarnings(read.replicas, {
          anyOf: [matchers],
          fromMs,
          toMs,
        });
        if (!hasOnlyDoubts || expired.length > 0)
          throw new CodedError('incomplete', [...lost, ...expired].join('; '));
        if (lost[0] !== undefined) doubt ??= { warning: lost[0] };
      }
      if (request.responseType === 'samples')
        return { ...(await collectingAfter(() => this.#samples(request, spec, read))), ...doubt };
      session.frames = this.#frames(request, spec, read);
      isStreamed = true;
      return { type: 'chunks', ...doubt };
    } catch (error) {
      return refusalOf(error);
    } finally {
      if (!isStreamed) this.#forget(id);
    }
  }

  federate(spec: FederateSpec, signal: AbortSignal): Promise<FederateOutcome> {
    return collectingAfter(() => federate(spec, this.#deps, signal));
  }

  /** The next part of a streamed answer. */
  async next(id: number): Promise<RemoteReadPart> {
    const stream = this.#sessions.get(id)?.frames;
    if (stream === undefined) throw new CodedError('read_ended', 'the remote read stream has ended');
    const parts: Uint8Array[] = [];
    let bytes = 0;
    let isLast = false;
    try {
      const untilMs = this.#deps.clock.monotonicMs() + partMs;
      do {
        const { value, done } = await stream.next();
        if (done === true) {
          isLast = true;
          break;
        }
        parts.push(value);
        bytes += value.length;
      } while (bytes < partBytes && this.#deps.clock.monotonicMs() < untilMs);
    } catch (error) {
      this.end(id);
      throw error;
    }
    if (isLast) this.#forget(id);
    return { bytes: parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts), isLast };
  }

  /** Cancels a response and frees its session. */
  end(id: number): void {
    const session = this.#sessions.get(id);
    session?.abort.abort(new CodedError('canceled', 'the request was cancelled'));
    this.#forget(id);
  }

  #forget(id: number): void {
    this.#sessions.get(id)?.endRead?.();
    this.#sessions.delete(id);
  }

  async #samples(request: ReadRequest, spec: RemoteReadSpec, read: ClusterRead): Promise<RemoteReadStart> {
    const { pace, charge } = read.budget;
    const response = new SampledResponse(spec, charge);
    for (const query of request.queries) {
      for await (const series of this.#select(query, read)) await inSlices(response.add(series), pace);
      response.endQuery();
    }
    return { type: 'samples', body: await inSlices(response.finish(), pace) };
  }

  async *#frames(request: ReadRequest, spec: RemoteReadSpec, read: ClusterRead): AsyncGenerator<Uint8Array> {
    for (const [index, query] of request.queries.entries())
      for await (const series of this.#select(query, read)) yield* frames(series, index, spec);
  }

  /** Rejects with `incomplete`: the protocol has no way to say that something is missing. */
  async *#select(query: ReadQuery, read: ClusterRead): AsyncGenerator<Iterable<SeriesColumns>> {
    await read.budget.pace.pauseIfDue();
    const { matchers, fromMs, toMs } = query;
    if (fromMs > toMs) return;
    for await (const { series, isIncomplete } of selectInBatches(read, { anyOf: [matchers], fromMs, toMs })) {
      if (isIncomplete)
        throw new CodedError(
          'incomplete',
          'a node that holds some of the data is down, or cannot read its disk or the bucket',
        );
      yield plainSeries(series, query);
    }
  }
}

/** One at a time, because a downsampled series can grow. */
function* plainSeries(series: readonly SeriesColumns[], query: ReadQuery): Generator<SeriesColumns> {
  for (const one of series) {
    const plain = seriesWithin(plainSamplesFor(query.func, one, query), query.fromMs, query.toMs);
    if (plain.timestamps.length > 0) yield plain;
  }
}

/** `execution` means that the memory limit was exceeded. */
const badCodes: readonly string[] = ['bad_data', 'bad_regex', 'execution'];

function refusalOf(error: unknown): RemoteReadStart {
  if (error instanceof CodedError && error.code === blockedQueryCode)
    return { type: 'refused', status: 400, message: error.message, isBlocked: true };
  const isBad =
    error instanceof RemoteRequestError || (error instanceof CodedError && badCodes.includes(error.code));
  const status = isBad ? 400 : error instanceof CodedError ? 503 : 500;
  return { type: 'refused', status, message: errorText(error) };
}
