export { type AlertsViewKind, type AlertsViewQuery, viewOf } from './alert_views.ts';
export { type CopiedRule, copiedAlertUpdates } from './copied_alerts.ts';
export { DeliveryFailures } from './delivery_failures.ts';
export { EntryQueue, inBatches } from './entry_queue.ts';
export { NotificationHistory } from './history.ts';
export { LeaderHandoff } from './leader_handoff.ts';
export { entryFor, restoreLog } from './notification_records.ts';
export { NotifierTerm } from './notifier_term.ts';
export { QuorumWatch } from './quorum_watch.ts';
export { capacityProblems, neverMs, putJson, readJson } from './replication.ts';
export {
  ownershipOfGroup,
  type RuleGroupStore,
  ruleGroupKind,
  type StoredGroup,
  savedSelectorsOf,
} from './rule_group_store.ts';
export { ReplicatedRuleState, type RuleAuthority, type RuleStateDeps } from './rule_state.ts';
export { namespaceOf, RuleStateKeys } from './rule_state_keys.ts';
export { SilenceStore } from './silence_store.ts';
export { SilentLeader } from './silent_leader.ts';
export { clusterTeamId, type StoredTeam, teamKind } from './team_store.ts';
