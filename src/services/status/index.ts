export { type CertificateSource, CertificateWatch } from './certificates.ts';
export { ClusterStatus } from './cluster_status.ts';
export { clusterView, type KnownCluster } from './cluster_view.ts';
export { watchFullDisks } from './disk_alert.ts';
export { InSyncProbe } from './in_sync.ts';
export { StallWatch } from './stall_watch.ts';
export { registerStatusMetrics } from './status_metrics.ts';
export { UsageHistory, usageCall } from './usage_history.ts';
export { verdictOf } from './verdict.ts';
