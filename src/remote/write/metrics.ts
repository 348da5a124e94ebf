/** The remote write metrics of one worker. The node adds them up, or takes the maximum where noted. */
import { type Clock, Counter, Gauge, Histogram, type Registry } from '../../lib/base/index.ts';
import { BusyAverage } from './busy_average.ts';
import { type Counts, noCounts } from './chunk.ts';

const labelNames = ['remote_name', 'url'] as const;
type QueueLabels = Readonly<Record<(typeof labelNames)[number], string>>;
type Kind = keyof Counts;
type Outcome = 'sent' | 'failed' | 'retried';

const kinds: readonly Kind[] = ['samples', 'histograms', 'exemplars'];
const dropReasons = ['dropped_series', 'too_old', 'nhcb_in_rw1_not_supported'];

/** What a queue reports when metrics are collected. */
export interface QueueStatus {
  readonly pending: Counts;
  readonly lagSeconds: number;
  /** The highest timestamp that waits to be sent, or -Infinity. */
  newestWaitingMs(): number;
  readonly requests: number;
  readonly capacity: number;
  readonly minShards: number;
  readonly maxShards: number;
  readonly maxSamplesPerSend: number;
}

const names = {
  sent: {
    samples: 'prometheus_remote_storage_samples_total',
    histograms: 'prometheus_remote_storage_histograms_total',
    exemplars: 'prometheus_remote_storage_exemplars_total',
    metadata: 'prometheus_remote_storage_metadata_total',
  },
  failed: {
    samples: 'prometheus_remote_storage_samples_failed_total',
    histograms: 'prometheus_remote_storage_histograms_failed_total',
    exemplars: 'prometheus_remote_storage_exemplars_failed_total',
    metadata: 'prometheus_remote_storage_metadata_failed_total',
  },
  retried: {
    samples: 'prometheus_remote_storage_samples_retried_total',
    histograms: 'prometheus_remote_storage_histograms_retried_total',
    exemplars: 'prometheus_remote_storage_exemplars_retried_total',
    metadata: 'prometheus_remote_storage_metadata_retried_total',
  },
  dropped: {
    samples: 'prometheus_remote_storage_samples_dropped_total',
    histograms: 'prometheus_remote_storage_histograms_dropped_total',
    exemplars: 'prometheus_remote_storage_exemplars_dropped_total',
  },
  pending: {
    samples: 'prometheus_remote_storage_samples_pending',
    histograms: 'prometheus_remote_storage_histograms_pending',
    exemplars: 'prometheus_remote_storage_exemplars_pending',
  },
  incoming: {
    samples: 'prometheus_remote_storage_samples_in_total',
    histograms: 'prometheus_remote_storage_histograms_in_total',
    exemplars: 'prometheus_remote_storage_exemplars_in_total',
  },
  bytes: {
    samples: 'prometheus_remote_storage_bytes_total',
    metadata: 'prometheus_remote_storage_metadata_bytes_total',
  },
} as const;

const settingNames = {
  minShards: 'prometheus_remote_storage_shards_min',
  maxShards: 'prometheus_remote_storage_shards_max',
  capacity: 'prometheus_remote_storage_shard_capacity',
  maxSamplesPerSend: 'prometheus_remote_storage_max_samples_per_send',
} as const;

/** As in Prometheus, the desired number of requests sends this share of the backlog in a second. */
const catchUpPerSecond = 0.05;

const seconds = (timeMs: number): number => Math.max(0, Math.floor(timeMs / 1000));

export class WriteMetrics {
  readonly outcomes: Readonly<Record<Outcome, Record<Kind | 'metadata', Counter>>>;
  readonly dropped: Record<Kind, Counter>;
  readonly bytes: Record<'samples' | 'metadata', Counter>;
  readonly duration: Histogram;
  readonly queues: Set<QueueMetrics> = new Set();
  /** Counts of everything that the owned shards have accepted. */
  readonly incoming: Counts = noCounts();
  highestMs = 0;
  readonly #registers: Registry[];

  constructor(registry: Registry) {
    this.#registers = [registry];
    this.outcomes = {
      sent: this.#counters(names.sent, 'Total sent to remote storage, including retries'),
      failed: this.#counters(names.failed, 'Total that remote storage refused for good'),
      retried: this.#counters(names.retried, 'Total sent again after a recoverable error'),
    };
    this.dropped = this.#counters(names.dropped, 'Total not sent, by reason', 'reason');
    this.bytes = this.#counters(names.bytes, 'Compressed bytes sent to remote storage');
    this.duration = new Histogram({
      name: 'prometheus_remote_storage_sent_batch_duration_seconds',
      help: 'Duration of requests to remote storage.',
      labelNames,
      buckets: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 60, 120, 300],
      registers: this.#registers,
    });
    this.#registerGauges();
    this.#registerIncoming();
  }

  #counters<K extends string>(
    byKind: Record<K, string>,
    help: string,
    ...more: string[]
  ): Record<K, Counter> {
    const options = { labelNames: [...labelNames, ...more], registers: this.#registers };
    const counters = Object.entries<string>(byKind).map(([kind, name]) => [
      kind,
      new Counter({ name, help: `${help}: ${kind}.`, ...options }),
    ]);
    return Object.fromEntries(counters);
  }

  #gauge(name: string, help: string, aggregator: 'sum' | 'max', read: (queue: QueueMetrics) => number): void {
    const gauge: Gauge = new Gauge({
      name,
      help,
      aggregator,
      labelNames,
      registers: this.#registers,
      collect: () => {
        gauge.reset();
        for (const queue of this.queues) gauge.set(queue.labels, read(queue));
      },
    });
  }

  #registerGauges(): void {
    for (const kind of kinds)
      this.#gauge(
        names.pending[kind],
        `Queued in memory: ${kind}.`,
        'sum',
        (queue) => queue.status().pending[kind],
      );
    for (const setting of Object.keys(settingNames) as (keyof typeof settingNames)[])
      this.#gauge(
        settingNames[setting],
        'As set in queue_config.',
        'max',
        (queue) => queue.status()[setting],
      );
    this.#gauge(
      'prometheus_remote_storage_shards',
      'Requests in flight.',
      'sum',
      (queue) => queue.status().requests,
    );
    this.#gauge(
      'prometheus_remote_storage_shards_desired',
      'Requests that would have to be in flight to keep up, and to work off the backlog.',
      'sum',
      (queue) => queue.desiredRequests,
    );
    this.#gauge(
      'prometheus_remote_storage_queue_highest_timestamp_seconds',
      'Highest timestamp that was sent or waits to be sent.',
      'max',
      (queue) => seconds(Math.max(queue.highestSentMs, queue.status().newestWaitingMs())),
    );
    this.#gauge(
      'prometheus_remote_storage_queue_highest_sent_timestamp_seconds',
      'Highest timestamp sent.',
      'max',
      (queue) => seconds(queue.highestSentMs),
    );
    this.#gauge(
      'torchring_remote_storage_lag_seconds',
      'How far the slowest shard is behind in sending.',
      'max',
      (queue) => queue.status().lagSeconds,
    );
  }

  #registerIncoming(): void {
    const highest: Gauge = new Gauge({
      name: 'prometheus_remote_storage_highest_timestamp_in_seconds',
      help: 'Highest timestamp that shards owned by this node have accepted.',
      aggregator: 'max',
      registers: this.#registers,
      collect: () => highest.set(seconds(this.highestMs)),
    });
    for (const kind of kinds) {
      const counter: Counter = new Counter({
        name: names.incoming[kind],
        help: `Total that shards owned by this node have accepted: ${kind}.`,
        registers: this.#registers,
        collect: () => {
          counter.reset();
          counter.inc(this.incoming[kind]);
        },
      });
    }
  }
}

/** The metrics of one destination. */
export class QueueMetrics {
  readonly #all: WriteMetrics;
  readonly labels: QueueLabels;
  readonly status: () => QueueStatus;
  readonly #clock: Clock;
  readonly #busy = new BusyAverage();
  highestSentMs = 0;

  constructor(all: WriteMetrics, labels: QueueLabels, status: () => QueueStatus, clock: Clock) {
    this.#clock = clock;
    this.#all = all;
    this.labels = labels;
    this.status = status;
    all.queues.add(this);
    for (const counter of this.#counters()) counter.inc(labels, 0);
  }

  count(outcome: Outcome, counts: Counts): void {
    for (const kind of kinds)
      if (counts[kind] > 0) this.#all.outcomes[outcome][kind].inc(this.labels, counts[kind]);
  }

  countMetadata(outcome: Outcome, entries: number, bytes = 0): void {
    this.#all.outcomes[outcome].metadata.inc(this.labels, entries);
    this.#all.bytes.metadata.inc(this.labels, bytes);
  }

  dropped(reason: string, counts: Counts): void {
    for (const kind of kinds)
      if (counts[kind] > 0) this.#all.dropped[kind].inc({ ...this.labels, reason }, counts[kind]);
  }

  sentBytes(bytes: number): void {
    this.#all.bytes.samples.inc(this.labels, bytes);
  }

  readonly observeDuration = (duration: number): void => {
    this.#all.duration.observe(this.labels, duration);
    this.#busy.add(duration * 1000, this.#clock.monotonicMs());
  };

  get desiredRequests(): number {
    return this.#busy.at(this.#clock.monotonicMs()) * (1 + catchUpPerSecond * this.status().lagSeconds);
  }

  remove(): void {
    this.#all.queues.delete(this);
    for (const metric of [...this.#counters(), this.#all.duration]) metric.remove(this.labels);
    for (const kind of kinds)
      for (const reason of dropReasons) this.#all.dropped[kind].remove({ ...this.labels, reason });
  }

  #counters(): Counter[] {
    return [this.#all.bytes, ...Object.values(this.#all.outcomes)].flatMap((byKind) => Object.values(byKind));
  }
}
