/** Connects rule groups to the cluster's query service, and to the owners of the series that they write. */

import { CodedError, type Logger } from '../../base/index.ts';
import type { IngestOutcome } from '../../ingest/index.ts';
import {
  encodeWriteBatch,
  FloatHistogram,
  fromFlat,
  type Matcher,
  type WriteBatch,
} from '../../model/index.ts';
import type { QueryLimits, QuerySpec, SelectMessage, VectorMessage } from '../../reads/index.ts';
import type { BatchQueryFunc, QueryResponse, SeriesReader } from '../../rules/index.ts';
import type { LocalWorkers } from '../control/local_workers.ts';
import type { QueryService } from '../query/query_service.ts';

const appendDeadlineMs = 20_000;
const readDeadlineMs = 35_000;

const emptyResponse: QueryResponse = { vector: [], warnings: [], incomplete: false, samplesRead: 0 };

function responseOf({ samples, warnings, isUnsettled, stats, metrics }: VectorMessage): QueryResponse {
  const vector = samples.map(({ labels, value, histogram }) => ({
    labels: fromFlat(labels),
    value,
    ...(histogram === undefined ? {} : { histogram: new FloatHistogram(histogram) }),
  }));
  const lacksPast = warnings.some((warning) => warning.startsWith('incomplete '));
  const samplesRead = stats?.samples.totalSamples;
  return { vector, warnings, incomplete: isUnsettled, lacksPast, samplesRead, metricsRead: metrics };
}

export class RuleSources {
  readonly #queries: QueryService;
  readonly #workers: LocalWorkers;
  readonly #limits: QueryLimits;

  readonly #log: Logger;

  constructor(queries: QueryService, workers: LocalWorkers, limits: QueryLimits, log: Logger) {
    this.#log = log;
    this.#queries = queries;
    this.#workers = workers;
    this.#limits = { ...limits, isEssential: true };
  }

  async query(
    expr: string,
    timeMs: number,
    signal: AbortSignal,
    { file, name }: { readonly file: string; readonly name: string },
  ): Promise<QueryResponse> {
    return responseOf(
      await this.#queries.vector({ ...this.#specAt(timeMs), expr }, signal, { ruleGroup: { file, name } }),
    );
  }

  readonly queryBatch: BatchQueryFunc = async (queries, timeMs, signal, { file, name }) => {
    const spec = { ...this.#specAt(timeMs), queries };
    const outcomes = await this.#queries.vectors(spec, signal, { ruleGroup: { file, name } });
    return outcomes.map((outcome) => {
      if (outcome === 'failed') return undefined;
      return outcome === 'empty' ? emptyResponse : responseOf(outcome);
    });
  };

  #specAt(timeMs: number): Omit<QuerySpec, 'expr'> {
    const limits = this.#limits;
    return {
      startMs: timeMs,
      endMs: timeMs,
      stepMs: 1,
      instant: true,
      limits,
      partialResponse: true,
      seriesMax: 0,
    };
  }

  /**
   * Rejects if some samples could not be delivered. Samples that the store refuses are the rule's mistake, and are
   * only reported.
   */
  async append(batch: WriteBatch): Promise<void> {
    const bytes = encodeWriteBatch(batch);
    const { unavailable, unavailableReason, firstError } = await this.#workers
      .next()
      .ask<IngestOutcome>((replyTo) => ({ type: 'ingest', batch: bytes, replyTo }), appendDeadlineMs);
    if (firstError !== undefined)
      this.#log.warn({ reason: firstError }, 'Some rule results were rejected by storage');
    if (unavailable > 0) {
      throw new CodedError(
        'unavailable',
        `${unavailable} samples were not stored: ${unavailableReason ?? ''}`,
      );
    }
  }

  async read(matchers: readonly Matcher[], fromMs: number, toMs: number): ReturnType<SeriesReader> {
    const spec = { matchers: matchers.map(({ type, name, value }) => ({ type, name, value })), fromMs, toMs };
    const { series, isIncomplete } = await this.#workers
      .next()
      .ask<SelectMessage>((replyTo) => ({ type: 'select', spec, replyTo }), readDeadlineMs);
    const columns = series.map(({ labels, timestamps, values }) => ({
      labels: fromFlat(labels),
      timestamps,
      values,
    }));
    return { series: columns, incomplete: isIncomplete };
  }
}
