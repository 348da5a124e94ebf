/** A node's query metrics, named as in Prometheus' engine. */
import { Counter, Gauge, RecentSummary, type Registry } from '../../lib/base/index.ts';
import type { StatsJson } from './query_stats.ts';

export class QueryMetrics {
  readonly running: Gauge;
  readonly samples: Counter;
  readonly logEnabled: Gauge;
  readonly logFailures: Counter;
  readonly #samplesRead: Counter;
  readonly #durations: RecentSummary;

  constructor(registry: Registry, concurrencyMax: number) {
    const registers = [registry];
    this.running = new Gauge({
      name: 'prometheus_engine_queries',
      help: 'The current number of queries being executed or waiting.',
      registers,
    });
    new Gauge({
      name: 'prometheus_engine_queries_concurrent_max',
      help: 'The max number of concurrent queries.',
      registers,
    }).set(concurrencyMax);
    this.samples = new Counter({
      name: 'prometheus_engine_query_samples_total',
      help: 'The total number of samples loaded by all queries.',
      registers,
    });
    this.#samplesRead = new Counter({
      name: 'prometheus_engine_query_samples_read_total',
      help: 'The total number of samples read by all queries. A sample in several windows of a range counts once.',
      registers,
    });
    this.logEnabled = new Gauge({
      name: 'prometheus_engine_query_log_enabled',
      help: 'State of the query log.',
      registers,
    });
    this.logFailures = new Counter({
      name: 'prometheus_engine_query_log_failures_total',
      help: 'The number of query log failures.',
      registers,
    });
    this.#durations = new RecentSummary(registry, {
      name: 'prometheus_engine_query_duration_seconds',
      help: 'Query timings, by slice: queue_time, prepare_time, inner_eval, result_sort.',
      labelName: 'slice',
      quantiles: [0.5, 0.9, 0.99],
    });
  }

  /** Records an evaluated query. */
  evaluated({ timings, samples }: StatsJson): void {
    this.samples.inc(samples.totalQueryableSamples);
    this.#samplesRead.inc(samples.samplesRead);
    this.#durations.of('queue_time').observe(timings.execQueueTime);
    this.#durations.of('prepare_time').observe(timings.queryPreparationTime);
    this.#durations.of('inner_eval').observe(timings.innerEvalTime);
    this.#durations.of('result_sort').observe(timings.resultSortTime);
  }
}
