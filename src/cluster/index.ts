export { ClockMonitor, type ClockReading } from './clocks/clock_monitor.ts';
export type { ClusterNode } from './cluster_node.ts';
export type { Consensus } from './consensus/consensus.ts';
export type { QuorumVerdict } from './consensus/minority.ts';
export type { RecoveryRequest } from './consensus/quorum_recovery.ts';
export { VoteProposer } from './consensus/vote_proposer.ts';
export { consumerOfEntry, spaceLimits } from './control/bounded_space.ts';
export {
  type BucketChange,
  type BucketClaim,
  type BucketEntries,
  type BucketPlace,
  type BucketPointer,
  bucketEntries,
  draftsMax,
  emptyPointer,
} from './control/bucket_entries.ts';
export {
  clusterVersions,
  memberHasVersion,
  version04,
} from './control/cluster_version.ts';
export {
  type ControlCommand,
  type DocumentSpace,
  type EntrySpace,
  type EntryUpdate,
  entryVersion,
  type KeyedEntry,
  type ShardFence,
} from './control/commands.ts';
export { deletionKey, deletionNumber, lastDeletionNumber } from './control/deletion_entries.ts';
export { changeGaps, gapsIn } from './control/gap_entries.ts';
export { noOwnSamplesMs } from './control/handoff_starts.ts';
export { maintenanceKey, setMaintenance } from './control/maintenance.ts';
export { castsVote } from './control/majority.ts';
export type { ControlMember, SettableStatus } from './control/members.ts';
export { adoptedMs } from './control/placement_rules.ts';
export { type LogReport, mostCompleteLog, type RecoveryPlan } from './control/recovery_plan.ts';
export {
  committedSettings,
  largestSetting,
  type NodeSettings,
  putSettings,
  type SafeguardedSettings,
  settingsIn,
  settingsKey,
  unlimitedMs,
} from './control/settings.ts';
export { putSizeReport, sizeReportsIn } from './control/size_entries.ts';
export { spreadKey, spreadRules } from './control/spread_rules.ts';
export type { ShardSet } from './control/verifications.ts';
export type { ClusterDeps } from './deps.ts';
export { ProposalError, proposalErrorCodes } from './errors.ts';
export { startingMembers } from './gossip/starting.ts';
export { isLiving, type Member, type MemberMeta, type MemberState, type NodeRole } from './gossip/types.ts';
export { isFailing, isOneLink } from './health/diagnosis.ts';
export {
  isNotable,
  roundMs,
  stalledMs,
  type Unreached,
  type Wait,
  type WaitKind,
} from './health/evidence.ts';
export { type HealthRecord, unreachableFrom } from './health/health_records.ts';
export type { ClusterHooks, KeyedEntries } from './hooks.ts';
export type { Members } from './members/members.ts';
export type { ClusterOptions } from './options.ts';
export type { ClusterParts } from './parts.ts';
export type { Group } from './raft/bootstrap_types.ts';
export { generationOf } from './raft/generation.ts';
export { Scenario } from './ring/scenario.ts';
export {
  dataNodes,
  emptyTable,
  isBalancingTo,
  type ShardEntry,
  type ShardTable,
  sampleEpoch,
  singleEntry,
} from './ring/shard_table.ts';
export {
  bytesPerSeries,
  diskOf,
  highestCpuShare,
  idleBytes,
  limitsOf,
  memoryRoom,
  type ShardReport,
  type SizeReport,
  type SizeReports,
  storedBytes,
  sumOf,
} from './ring/size_reports.ts';
export { fillMax, type Resource, resources } from './ring/sizes.ts';
export { firstShardCount, shardsMax, splitCount, storedShard, unknownSplit } from './ring/split.ts';
export { readersOf } from './ring/sync_set.ts';
export { hasTemporaryOwner } from './ring/table.ts';
export { type Comparison, type Evidence, type VerificationTask, withNewEpochs } from './ring/verification.ts';
export type { UnorderedWrites } from './shards/unlisted_data.ts';
export { startCluster } from './start_cluster.ts';
export { diskMarkKey, markDisk } from './storage/lost_disk.ts';
export type { UpperHandlers } from './wire/handlers.ts';
export { identityOf } from './wire/protocol.ts';
