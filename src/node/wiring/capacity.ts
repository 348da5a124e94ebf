/** Wires this node's size reports, and the verdict about the cluster's capacity. */
import type { RuleManager } from '../../actors/index.ts';
import { Capacity, SizeReporter, sizeReportCall } from '../../services/capacity/index.ts';
import type { ConfigApplier } from '../config/config_applier.ts';
import { longestKeptMs, storageSettings } from '../storage/storage_settings.ts';
import type { ClusterContext } from './context.ts';

/** A day's block moves to the bucket once its newest sample is old enough. */
const bucketDelayMs = 86_400_000;

export function wireCapacity(context: ClusterContext, rules: RuleManager, applier: ConfigApplier): Capacity {
  const { cluster, calls, flags, settings, workers, onStop } = context;
  const retention = (): { keptMs: number; bytes: number } => {
    const { config } = applier;
    const storage =
      config === undefined ? settings.storage : storageSettings(config.prometheus.storage, flags);
    const keptMs = longestKeptMs(storage, cluster.raft, context.clock.nowMs()) || Infinity;
    if (!settings.bucket?.location) return { keptMs, bytes: storage.retentionBytes };
    return { keptMs: Math.min(keptMs, settings.bucket.afterMs + bucketDelayMs), bytes: 0 };
  };
  if (workers.layout.workers > 0) {
    const reporter = new SizeReporter({
      ...context,
      retention,
      onVacated: (bytes) => {
        if (context.memory) context.memory.slack = { vacatedBytes: () => bytes };
      },
      rulesPerMinute: () => rules.evaluationsPerMinute(),
      minFreeBytes: settings.minFreeBytes ?? 0,
    });
    calls.handle(sizeReportCall, async () => (await reporter.measure()) ?? null);
    onStop(() => reporter.stop());
  }
  const capacity = new Capacity({ ...context, retention, copies: flags.clusterReplicationFactor });
  onStop(capacity.stop);
  return capacity;
}
