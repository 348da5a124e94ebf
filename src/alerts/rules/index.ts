export type { Alert, AlertState } from './alert.ts';
export { pendingAlert, replicatedAlertsMax, resolvedRetentionMs } from './alert.ts';
export { AlertMemory } from './alert_memory.ts';
export {
  AlertingRule,
  alertNameLabel,
  alertsForStateMetric,
  alertsMetric,
  type EvaluationContext,
} from './alerting_rule.ts';
export { checkConfinement, isOpenTo, selectorsOfOwners } from './authors.ts';
export {
  type ExpandedSlo,
  type GroupDefinition,
  parseNamespaces,
  parseRuleFile,
  parseRuleGroup,
  type RuleConfig,
  type RuleFileChecks,
  type RuleGroupConfig,
} from './config.ts';
export { type Confinement, confinementOf, confiner, readsOf } from './confinement.ts';
export {
  DuplicateLabelsError,
  isRuleFault,
  PartialDataError,
  PartialWriteError,
  ResultsRefusedError,
  RuleLimitError,
} from './errors.ts';
export { checkForeignWrites } from './foreign_writes.ts';
export { RuleGroup, ruleGroupKey } from './group.ts';
export {
  defaultResendDelayMs,
  type RuleGroupDeps,
  type RuleGroupOptions,
  standaloneDeps,
} from './group_deps.ts';
export { groupDocument } from './group_document.ts';
export {
  apiFile,
  familyOf,
  groupsById,
  type IdentifiedGroup,
  namespaceOfFile,
  placementKey,
} from './group_ids.ts';
export { holdMaxMs } from './hold.ts';
export { smallAlertsMax } from './large_rules.ts';
export { createRuleMetrics, forgetGroup, type RuleMetrics } from './metrics.ts';
export { mayMatch, type SkippedTargets } from './missing_inputs.ts';
export { type OutgoingOptions, outgoingLabels, posterOf } from './outgoing.ts';
export { ruleProblems } from './problems.ts';
export { RecordingRule, recordedLabels } from './recording_rule.ts';
export { defaultRestoreOptions, type RestoreOptions } from './restore.ts';
export type { Rule } from './rule.ts';
export {
  type GroupSchedule,
  groupOffsetMs,
  groupSchedule,
  nextSlot,
  scheduleOf,
  slotBefore,
} from './schedule.ts';
export type { SharedGroupState } from './shared_state.ts';
export {
  ambiguousSlos,
  metricsReadBy,
  missingMetricWarning,
  type RunningSlo,
  runningSlos,
  selectorsOfRule,
} from './slo/running_slos.ts';
export { type Retention, shortRetention, sloWindowOf } from './slo/slo_retention.ts';
export { sloGroupNames, sloSelector } from './slo/slo_rules.ts';
export type { PlannedRead, StepInputs } from './step_inputs.ts';
export { endedOnPrometheus, isRenewing } from './taken_over.ts';
export { checkRuleTemplate } from './template_check.ts';
export type {
  AlertSink,
  Appender,
  BatchQueryFunc,
  PartialDataPolicy,
  PostedAlert,
  QueryResponse,
  RuleHealth,
  SeriesReader,
  VectorSample,
} from './types.ts';
export { type GroupListing, joinViewParts, listGroup, type ViewPart, viewParts } from './view_parts.ts';
export {
  type AlertingRuleView,
  type AlertView,
  keyOfView,
  type RecordingRuleView,
  type RuleGroupView,
  withOrigin,
} from './views.ts';
