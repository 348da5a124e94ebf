/** Runs parts of queries over this worker's shards, for coordinators in other workers and nodes. */

import { storedShard } from '../../cluster/index.ts';
import {
  type Clock,
  CodedError,
  errorText,
  freeBuffer,
  inSlices,
  type Logger,
  Pace,
} from '../../lib/base/index.ts';
import { type Labels, type Matcher, StaleTableError } from '../../lib/model/index.ts';
import { collectingAfter, type Reservation } from '../../lib/promql/index.ts';
import type { ChannelRequest, RequestContext } from '../../lib/rpc/index.ts';
import { type ClusterView, noTableError } from '../../storage/shards/index.ts';
import {
  decodeBatch,
  encodeBatch,
  errorResponse,
  execute,
  isBatch,
  okResponse,
  okResponseInSteps,
  ShardReads,
} from '../distributed/index.ts';
import { type Engine, QueryTimeoutError, type Storage } from '../promql/index.ts';
import type { ShardsView } from './shards_view.ts';

type ShardsRequest = Pick<ChannelRequest, 'shards' | 'payload' | 'splits'>;

const tooLong = (): QueryTimeoutError => new QueryTimeoutError('expression evaluation');

interface Deps {
  readonly engine: Engine;
  readonly open: (shards: readonly number[]) => ShardsView;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly log: Logger;
}

const tableWaitMs = 250;
/** A buffer of this size belongs to one response, and is freed without waiting for the garbage collector. */
const freedBytesMin = 1 << 20;

/** One request of another worker. */
interface Execution {
  readonly abort: AbortController;
  readonly reservations: Reservation[];
}

function freeIfLarge(bytes: Uint8Array): void {
  if (bytes.length >= freedBytesMin) freeBuffer(bytes);
}

export class Executions {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** The shards must be this worker's. Errors are encoded in the result, which stays reserved until it has been sent. */
  async run(
    request: ChannelRequest,
    signal: AbortSignal,
    whenSent?: RequestContext['whenSent'],
  ): Promise<Uint8Array> {
    const { deadlineMs } = request;
    const execution: Execution = { abort: new AbortController(), reservations: [] };
    signal.addEventListener('abort', () => execution.abort.abort(signal.reason));
    const release = (): void => {
      for (const reservation of execution.reservations) reservation.release();
    };
    let response: Uint8Array | undefined;
    try {
      response = await (isBatch(request.payload)
        ? this.#runBatch(request, deadlineMs, execution).catch(errorResponse)
        : collectingAfter(() => this.#runOne(request, deadlineMs, execution)));
      return response;
    } finally {
      const sent = response;
      if (whenSent === undefined || sent === undefined || sent.length < freedBytesMin) release();
      else
        whenSent(() => {
          freeBuffer(sent);
          release();
        });
    }
  }

  /** One part after the other. Only rules send batches, so they are urgent. */
  async #runBatch(
    { shards, payload, splits = 0 }: ShardsRequest,
    deadlineMs: number,
    execution: Execution,
  ): Promise<Uint8Array<ArrayBuffer>> {
    const { clock } = this.#deps;
    const { abort } = execution;
    const endMs = clock.monotonicMs() + deadlineMs;
    const pace = new Pace(clock, abort.signal, true);
    const responses: Uint8Array[] = [];
    for (const part of decodeBatch(payload)) {
      if (pace.due) await pace.pause();
      const leftMs = endMs - clock.monotonicMs();
      if (leftMs <= 0) abort.abort(tooLong());
      abort.signal.throwIfAborted();
      responses.push(await this.#runOne({ shards, splits, payload: part }, leftMs, execution));
    }
    return okResponse(encodeBatch(responses));
  }

  #learnsOf(version: number): Promise<boolean> {
    const { view } = this.#deps;
    return view.until(() => view.table.version >= version, tableWaitMs);
  }

  async #runOne(
    { shards, payload, splits = 0 }: ShardsRequest,
    deadlineMs: number,
    execution: Execution,
    mayAwaitTable = true,
  ): Promise<Uint8Array<ArrayBuffer>> {
    const { engine, open, view, clock, log } = this.#deps;
    const { abort, reservations } = execution;
    const own = open(shards);
    const stop = (): void => abort.abort(tooLong());
    let reads: ShardReads | undefined;
    let reservation: Reservation | undefined;
    let askedVersion = 0;
    let isBehind = false;
    let timer = clock.after(deadlineMs, stop);
    const context = {
      engine,
      startDeadline: (askedMs: number): void => {
        if (askedMs <= 0 || askedMs >= deadlineMs) return;
        timer.cancel();
        timer = clock.after(askedMs, stop);
      },
      reserve: (isEssential: boolean): Reservation => {
        reservation = engine.reserve(isEssential);
        reservations.push(reservation);
        return reservation;
      },
      shards: own,
      lacks: (matchers: readonly Matcher[], fromMs: number, toMs: number): boolean =>
        open(shards).lacks(matchers, fromMs, toMs),
      shardOf: (series: Labels, labels: readonly string[]) => {
        // All shards must check by the same rules, which a newer table may have changed.
        isBehind ||= splits > 0 && labels.length === 0 && askedVersion > view.table.version && view.hasQuorum;
        if (isBehind) throw new StaleTableError(askedVersion, view.table.version);
        return storedShard(view.table, series, labels);
      },
      checkTable: (version: number): void => {
        // Without a table, this worker cannot tell whether its data is complete.
        if (view.table.version === 0) throw noTableError();
        view.checkFresh(version, shards);
        askedVersion = version;
      },
      watchedShards: (storage: Storage): Storage => {
        reads = new ShardReads(clock);
        return reads.watch(storage);
      },
    };
    const { placedSince, table } = view;
    try {
      const part = await execute(payload, context, abort.signal);
      // The shards were not read at one instant, so a series that moved to another shard may have been seen in both.
      if (view.placedSince !== placedSince || !view.isAt(splits))
        throw new StaleTableError(table.version, view.table.version);
      reservation?.takeBuffer(part.length);
      const steps = okResponseInSteps(part, own.unreadable, reads?.list);
      const response = await inSlices(steps, new Pace(clock, abort.signal));
      freeIfLarge(part);
      return response;
    } catch (error) {
      // The leader has each table first, so its own retries would keep finding this node behind.
      if (isBehind && mayAwaitTable && (await this.#learnsOf(askedVersion)) && view.isAt(splits))
        return await this.#runOne({ shards, payload, splits }, deadlineMs, execution, false);
      // The engine wraps the errors of its storage.
      if (!view.isAt(splits) || (error as Error).cause instanceof StaleTableError)
        return errorResponse(new StaleTableError(table.version, view.table.version));
      if (!(error instanceof CodedError)) log.error({ err: errorText(error) }, 'an execution failed');
      return errorResponse(error);
    } finally {
      timer.cancel();
      reservation?.settle();
    }
  }
}
