// Configuration, targets and their relabeling without the scraping: for a thread that scrapes nothing itself.

export { Relabeler } from '../../lib/config/index.ts';
export * from './config.ts';
export { scrapeFeatureNames, withScrapeFeatures } from './features.ts';
export { clusterHeader, digestOf, jobHeader, targetHeader } from './job_header.ts';
export { createSyncMetrics, type SyncMetrics } from './sync_metrics.ts';
export {
  type DroppedTarget,
  type InvalidTarget,
  populateDiscoveredLabels,
  populateTarget,
  socketPathOf,
  type Target,
  type TargetOrDropped,
} from './target.ts';
