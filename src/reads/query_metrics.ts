/** What a node counts of the queries that it is asked, under the names of Prometheus' engine. */
import { Counter, Gauge, type Registry, Summary } from '../base/index.ts';
import type { StatsJson } from './query_stats.ts';

const percentiles = [0.5, 0.9, 0.99];
/** Timings are put into the quantiles so many at a time: one by one they cost a small query a tenth of what the control thread does for it. */
const heldMax = 256;

export class QueryMetrics {
  readonly running: Gauge;
  readonly samples: Counter;
  readonly logEnabled: Gauge;
  readonly logFailures: Counter;
  readonly #durations: Summary<'slice'>;
  #held: StatsJson['timings'][] = [];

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
    this.#durations = new Summary({
      name: 'prometheus_engine_query_duration_seconds',
      help: 'Query timings, by slice: queue_time, prepare_time, inner_eval, result_sort.',
      labelNames: ['slice'],
      percentiles,
      registers,
      collect: () => this.#observeHeld(),
    });
  }

  /** A query that was evaluated. */
  evaluated({ timings, samples }: StatsJson): void {
    this.samples.inc(samples.totalQueryableSamples);
    if (this.#held.push(timings) === heldMax) this.#observeHeld();
  }

  #observeHeld(): void {
    const held = this.#held;
    this.#held = [];
    for (const { execQueueTime, queryPreparationTime, innerEvalTime, resultSortTime } of held) {
      this.#durations.observe({ slice: 'queue_time' }, execQueueTime);
      this.#durations.observe({ slice: 'prepare_time' }, queryPreparationTime);
      this.#durations.observe({ slice: 'inner_eval' }, innerEvalTime);
      this.#durations.observe({ slice: 'result_sort' }, resultSortTime);
    }
  }
}
