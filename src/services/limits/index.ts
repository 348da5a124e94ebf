export { agreedRetention, historyInForce, retentionUpdate } from './agreed_retention.ts';
export { type NearGroup, nearGroups } from './listed_groups.ts';
export { agreedSection, pendingPolicyChange, policyDecision, policyInForce } from './policy_agreement.ts';
export { policyUsage } from './policy_usage.ts';
export { RetentionMonitor } from './retention_monitor.ts';
export { SeriesLimitRounds } from './series_limit_rounds.ts';
export { TargetSpreader } from './target_spreader.ts';
