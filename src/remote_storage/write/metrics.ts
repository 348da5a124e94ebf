/** The `prometheus_remote_storage_*` metrics of one worker. The node adds them up, or takes the maximum where noted. */
import { Counter, Gauge, Histogram, type Registry } from '../../base/index.ts';
import type { Counts } from './chunk.ts';

const labelNames = ['remote_name', 'url'] as const;
type QueueLabel = (typeof labelNames)[number];
type QueueLabels = Readonly<Record<QueueLabel, string>>;
type Kind = keyof Counts;
type Outcome = 'sent' | 'failed' | 'retried';

const kinds: readonly Kind[] = ['samples', 'histograms', 'exemplars'];
const outcomes: readonly Outcome[] = ['sent', 'failed', 'retried'];
const dropReasons = ['dropped_series', 'too_old', 'nhcb_in_rw1_not_supported'];

/** What a queue reports when metrics are collected. */
export interface QueueStatus {
  readonly pending: Counts;
  readonly lagSeconds: number;
  readonly highestMs: number;
  readonly requests: number;
  readonly capacity: number;
  readonly minShards: number;
  readonly maxShards: number;
  readonly maxSamplesPerSend: number;
}

const seconds = (timeMs: number): number => Math.max(0, Math.floor(timeMs / 1000));

export class WriteMetrics {
  readonly outcomes: Readonly<Record<Outcome, Readonly<Record<Kind | 'metadata', Counter<QueueLabel>>>>>;
  readonly dropped: Readonly<Record<Kind, Counter<QueueLabel | 'reason'>>>;
  readonly bytes: Counter<QueueLabel>;
  readonly metadataBytes: Counter<QueueLabel>;
  readonly duration: Histogram<QueueLabel>;
  readonly queues: Set<QueueMetrics> = new Set();
  /** Of all that owned shards have accepted. */
  readonly incoming: Counts = { samples: 0, histograms: 0, exemplars: 0 };
  highestMs = 0;
  readonly #registers: Registry[];

  constructor(registry: Registry) {
    const registers = [registry];
    this.#registers = registers;
    const counter = (name: string, help: string, ...more: string[]): Counter =>
      new Counter({
        name: `prometheus_remote_storage_${name}_total`,
        help,
        labelNames: [...labelNames, ...more],
        registers,
      });
    const byKind = (suffix: string, help: string, ...more: string[]): Record<Kind, Counter> => ({
      samples: counter(`samples${suffix}`, `Samples ${help}`, ...more),
      histograms: counter(`histograms${suffix}`, `Native histograms ${help}`, ...more),
      exemplars: counter(`exemplars${suffix}`, `Exemplars ${help}`, ...more),
    });
    const withMetadata = (suffix: string, help: string): Record<Kind | 'metadata', Counter> => ({
      ...byKind(suffix, help),
      metadata: counter(`metadata${suffix}`, `Metadata entries ${help}`),
    });
    this.outcomes = {
      sent: withMetadata('', 'sent to remote storage.'),
      failed: withMetadata('_failed', 'that remote storage refused for good.'),
      retried: withMetadata('_retried', 'sent again after a recoverable error.'),
    };
    this.dropped = byKind('_dropped', 'that were not sent, by reason.', 'reason');
    this.bytes = counter('bytes', 'Compressed bytes of samples sent.');
    this.metadataBytes = counter('metadata_bytes', 'Compressed bytes of metadata sent.');
    this.duration = new Histogram({
      name: 'prometheus_remote_storage_sent_batch_duration_seconds',
      help: 'Duration of requests to remote storage.',
      labelNames,
      buckets: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 60, 120, 300],
      registers,
    });
    this.#registerGauges();
    this.#registerIncoming();
  }

  #registerGauges(): void {
    const gauge = (
      name: string,
      help: string,
      aggregator: 'sum' | 'max',
      read: (queue: QueueMetrics) => number,
    ): void => {
      const metric: Gauge<QueueLabel> = new Gauge({
        ...{ name, help, aggregator, labelNames, registers: this.#registers },
        collect: () => {
          metric.reset();
          for (const queue of this.queues) metric.set(queue.labels, read(queue));
        },
      });
    };
    const own = (
      name: string,
      help: string,
      aggregator: 'sum' | 'max',
      read: (status: QueueStatus) => number,
    ): void => gauge(`prometheus_remote_storage_${name}`, help, aggregator, (queue) => read(queue.status()));
    for (const kind of kinds)
      own(
        `${kind}_pending`,
        `The number of ${kind} queued in memory.`,
        'sum',
        ({ pending }) => pending[kind],
      );
    own('shards', 'Requests in flight.', 'sum', ({ requests }) => requests);
    own('shards_min', 'The configured min_shards.', 'max', ({ minShards }) => minShards);
    own('shards_max', 'The configured max_shards.', 'max', ({ maxShards }) => maxShards);
    own('shard_capacity', 'The configured capacity.', 'max', ({ capacity }) => capacity);
    own(
      'max_samples_per_send',
      'The configured max_samples_per_send.',
      'max',
      (one) => one.maxSamplesPerSend,
    );
    own('queue_highest_timestamp_seconds', 'Highest timestamp to be sent.', 'max', (one) =>
      seconds(one.highestMs),
    );
    gauge(
      'prometheus_remote_storage_queue_highest_sent_timestamp_seconds',
      'Highest timestamp sent.',
      'max',
      ({ highestSentMs }) => seconds(highestSentMs),
    );
    gauge(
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
        name: `prometheus_remote_storage_${kind}_in_total`,
        help: `The number of ${kind} that shards owned by this node have accepted.`,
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
  highestSentMs = 0;

  constructor(all: WriteMetrics, labels: QueueLabels, status: () => QueueStatus) {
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
    this.#all.metadataBytes.inc(this.labels, bytes);
  }

  dropped(reason: string, counts: Counts): void {
    for (const kind of kinds)
      if (counts[kind] > 0) this.#all.dropped[kind].inc({ ...this.labels, reason }, counts[kind]);
  }

  sentBytes(bytes: number): void {
    this.#all.bytes.inc(this.labels, bytes);
  }

  readonly observeDuration = (duration: number): void => this.#all.duration.observe(this.labels, duration);

  remove(): void {
    this.#all.queues.delete(this);
    for (const metric of [...this.#counters(), this.#all.duration]) metric.remove(this.labels);
    for (const kind of kinds)
      for (const reason of dropReasons) this.#all.dropped[kind].remove({ ...this.labels, reason });
  }

  #counters(): Counter<QueueLabel>[] {
    const { bytes, metadataBytes } = this.#all;
    return [
      bytes,
      metadataBytes,
      ...outcomes.flatMap((outcome) => Object.values(this.#all.outcomes[outcome])),
    ];
  }
}
