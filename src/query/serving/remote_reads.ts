/**
 * Remote read: the series of a request are selected over the cluster, and the answer is made piece by piece as the client
 * takes it, each piece in a few milliseconds, so that a large answer holds up nothing and is never in memory whole. What
 * was selected is, until its last piece is out.
 */
import { type Clock, CodedError, concatBytes, errorText } from '../../lib/base/index.ts';
import { type SeriesColumns, seriesWithin } from '../../lib/model/index.ts';
import {
  decodeReadRequest,
  frames,
  type ReadQuery,
  type ReadRequest,
  RemoteRequestError,
  SampledResponse,
} from '../../remote/protocol/index.ts';
import type { RemoteReadPart, RemoteReadSpec, RemoteReadStart } from '../../storage/shards/index.ts';
import { type Replicas, selectSeries } from '../distributed/index.ts';
import { plainSamplesFor } from './plain_samples.ts';
import type { AskingQuery } from './remote_replicas.ts';

/** Of the selection of one query. */
const selectDeadlineMs = 60_000;
/** Bytes of a part, and how long making one may take. */
const partBytes = 1 << 20;
const partMs = 5;
/** Answers that are under way; the control thread allows fewer. */
const sessionsMax = 10_000;

interface Session {
  readonly abort: AbortController;
  frames: AsyncGenerator<Uint8Array> | undefined;
}

interface Deps {
  readonly replicasFor: (deadlineMs: number, query: AskingQuery) => Replicas;
  readonly clock: Clock;
  /** Bytes that the samples of a query may take; 0: any number. */
  readonly memoryMax: number;
}

export class RemoteReads {
  readonly #deps: Deps;
  readonly #sessions = new Map<number, Session>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Never rejects for what the request says. */
  async start(id: number, spec: RemoteReadSpec): Promise<RemoteReadStart> {
    if (this.#sessions.size >= sessionsMax) {
      return { type: 'refused', status: 503, message: 'too many concurrent remote reads' };
    }
    const session: Session = { abort: new AbortController(), frames: undefined };
    this.#sessions.set(id, session);
    let isStreamed = false;
    try {
      const request = decodeReadRequest(spec.body, spec.externalLabels);
      if (request.responseType === 'samples') return await this.#samples(request, spec, session.abort.signal);
      session.frames = this.#frames(request, spec, session.abort.signal);
      isStreamed = true;
      return { type: 'chunks' };
    } catch (error) {
      return refusalOf(error);
    } finally {
      if (!isStreamed) this.#sessions.delete(id);
    }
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
    if (isLast) this.#sessions.delete(id);
    return { bytes: parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts), isLast };
  }

  /** Forgets an answer. */
  end(id: number): void {
    const session = this.#sessions.get(id);
    session?.abort.abort(new CodedError('canceled', 'the request was cancelled'));
    this.#sessions.delete(id);
  }

  async #samples(request: ReadRequest, spec: RemoteReadSpec, signal: AbortSignal): Promise<RemoteReadStart> {
    const response = new SampledResponse(spec);
    for (const query of request.queries) response.add(await this.#select(query, spec, signal));
    return { type: 'samples', body: response.finish() };
  }

  async *#frames(
    request: ReadRequest,
    spec: RemoteReadSpec,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    for (const [index, query] of request.queries.entries()) {
      yield* frames(await this.#select(query, spec, signal), index, spec);
    }
  }

  /** Rejects with `incomplete`: the protocol has no way to say that something is missing. */
  async #select(
    { matchers, fromMs, toMs, func }: ReadQuery,
    { scope }: RemoteReadSpec,
    signal: AbortSignal,
  ): Promise<readonly SeriesColumns[]> {
    if (fromMs > toMs) return [];
    const late = AbortSignal.any([signal, AbortSignal.timeout(selectDeadlineMs)]);
    const request = { matchers, fromMs, toMs, stepMs: 0 };
    const { replicasFor, memoryMax } = this.#deps;
    const limits = { timeoutMs: selectDeadlineMs, memoryMax };
    const replicas = replicasFor(selectDeadlineMs, { scope });
    const { series, isIncomplete } = await selectSeries(replicas, request, limits, late);
    if (isIncomplete) throw new CodedError('incomplete', 'a node that holds some of the data is down');
    return series
      .map((one) => seriesWithin(plainSamplesFor(func, one), fromMs, toMs))
      .filter(({ timestamps }) => timestamps.length > 0);
  }
}

/** The second code means that the memory limit was exceeded. */
const badCodes: readonly string[] = ['bad_regex', 'execution'];

function refusalOf(error: unknown): RemoteReadStart {
  const isBad =
    error instanceof RemoteRequestError || (error instanceof CodedError && badCodes.includes(error.code));
  const status = isBad ? 400 : error instanceof CodedError ? 503 : 500;
  return { type: 'refused', status, message: errorText(error) };
}
