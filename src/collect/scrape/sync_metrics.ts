/** The metrics of turning discovered groups into targets, with the names and help texts of Prometheus. */
import { Counter, type Registry, Summary } from '../../lib/base/index.ts';

export interface SyncMetrics {
  readonly poolSyncs: Counter<'scrape_job'>;
  readonly targetsFailed: Counter<'scrape_job'>;
  readonly syncLength: Summary<'scrape_job'>;
  readonly exceededTargetLimit: Counter;
}

export function createSyncMetrics(registry: Registry): SyncMetrics {
  const registers = [registry];
  const byJob = (name: string, help: string): Counter<'scrape_job'> =>
    new Counter({ name, help, labelNames: ['scrape_job'], registers });
  return {
    poolSyncs: byJob(
      'prometheus_target_scrape_pool_sync_total',
      'Total number of syncs that were executed on a scrape pool.',
    ),
    targetsFailed: byJob('prometheus_target_sync_failed_total', 'Total number of target sync failures.'),
    syncLength: new Summary({
      name: 'prometheus_target_sync_length_seconds',
      help: 'Actual interval to sync the scrape pool.',
      labelNames: ['scrape_job'],
      percentiles: [0.01, 0.05, 0.5, 0.9, 0.99],
      maxAgeSeconds: 600,
      ageBuckets: 5,
      registers,
    }),
    exceededTargetLimit: new Counter({
      name: 'prometheus_target_scrape_pool_exceeded_target_limit_total',
      help: 'Total number of times scrape pools hit the target limit, during sync or config reload.',
      registers,
    }),
  };
}
