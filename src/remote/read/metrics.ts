import { type Clock, Counter, Gauge, Histogram, type Registry } from '../../lib/base/index.ts';

type SourceLabels = { readonly remote_name: string; readonly url: string };
type Response = { readonly response_type: string; readonly code: number };

export class ReadMetrics {
  readonly #running: Gauge;
  readonly #total: Counter;
  readonly #duration: Histogram;
  readonly #clock: Clock;

  constructor(registry: Registry, clock: Clock) {
    const registers = [registry];
    this.#clock = clock;
    this.#running = new Gauge({
      name: 'prometheus_remote_read_client_queries',
      help: 'Requests to remote read sources that are in flight.',
      labelNames: ['remote_name', 'url'],
      registers,
    });
    this.#total = new Counter({
      name: 'prometheus_remote_read_client_queries_total',
      help: 'Responses of remote read sources.',
      labelNames: ['remote_name', 'url', 'response_type', 'code'],
      registers,
    });
    this.#duration = new Histogram({
      name: 'prometheus_remote_read_client_request_duration_seconds',
      help: 'Duration of requests to remote read sources.',
      labelNames: ['remote_name', 'url', 'response_type'],
      buckets: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 60],
      registers,
    });
  }

  /** Returns the function that ends the request, with its response if there was one. */
  begin(labels: SourceLabels): (response: Response | undefined) => void {
    const startMs = this.#clock.monotonicMs();
    this.#running.inc(labels);
    return (response) => {
      this.#running.dec(labels);
      if (response === undefined) return;
      this.#total.inc({ ...labels, ...response });
      const seconds = (this.#clock.monotonicMs() - startMs) / 1000;
      this.#duration.observe({ ...labels, response_type: response.response_type }, seconds);
    };
  }
}
