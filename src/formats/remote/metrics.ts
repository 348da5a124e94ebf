/** Metrics of the remote write receiver, under Prometheus' names where it has them. */
import { Counter, type Registry } from '../../lib/base/index.ts';

export interface RemoteWriteMetrics {
  /** Samples refused because of their series' labels. */
  readonly invalidLabels: Counter;
  /** Samples that were taken, by protocol. */
  readonly samples: Counter<'protocol'>;
  /** Samples that were refused for good, by protocol. */
  readonly refused: Counter<'protocol'>;
  readonly failedForwards: Counter<'reason'>;
  readonly resentParts: Counter;
}

export function createRemoteWriteMetrics(registry: Registry): RemoteWriteMetrics {
  const registers = [registry];
  return {
    invalidLabels: new Counter({
      name: 'prometheus_api_remote_write_invalid_labels_samples_total',
      help: 'The total number of received remote write samples and histogram samples which were rejected due to invalid labels.',
      registers,
    }),
    samples: new Counter({
      name: 'torchring_remote_write_samples_total',
      help: 'Received samples that were accepted, including duplicates, by protocol.',
      labelNames: ['protocol'],
      registers,
    }),
    refused: new Counter({
      name: 'torchring_remote_write_refused_samples_total',
      help: 'Received samples that were permanently rejected, by protocol (1, 2, otlp).',
      labelNames: ['protocol'],
      registers,
    }),
    resentParts: new Counter({
      name: 'torchring_remote_write_resent_parts_total',
      help: 'Parts of requests that were forwarded again with labels, because their owner did not know all of their series.',
      registers,
    }),
    failedForwards: new Counter({
      name: 'torchring_remote_write_failed_forwards_total',
      help: 'Parts of requests that could not be forwarded to their owner and were routed again or refused, by reason.',
      labelNames: ['reason'],
      registers,
    }),
  };
}
