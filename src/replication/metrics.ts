/** Metrics of the owner's side of replication, collected on scrape. */
import { Counter, Gauge, type Registry } from '../base/index.ts';

export interface ReplicationReadings {
  /** WAL records sent to replicas since the start. */
  readonly records: () => number;
  /** Completed catch-ups since the start. */
  readonly copiedShards: () => number;
  readonly waitingBytes: () => number;
  /** Replicas of shards, not nodes. */
  readonly lateReplicas: () => number;
}

export function registerReplicationMetrics(registry: Registry, readings: ReplicationReadings): void {
  const counter = (name: string, help: string, value: () => number): void => {
    new Counter({
      name,
      help,
      registers: [registry],
      collect() {
        this.reset();
        this.inc(value());
      },
    });
  };
  const gauge = (name: string, help: string, value: () => number): void => {
    new Gauge({
      name,
      help,
      registers: [registry],
      collect() {
        this.set(value());
      },
    });
  };
  counter(
    'torchring_replication_records_total',
    'WAL records sent to other replicas, counted once per replica.',
    readings.records,
  );
  counter(
    'torchring_replication_copied_shards_total',
    'Shard catch-ups sent to other replicas.',
    readings.copiedShards,
  );
  gauge('torchring_replication_waiting_bytes', 'Bytes queued for replication.', readings.waitingBytes);
  gauge(
    'torchring_replication_late_replicas',
    'Replicas of owned shards that are not in sync.',
    readings.lateReplicas,
  );
}
