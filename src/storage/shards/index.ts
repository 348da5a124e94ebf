export {
  blockTotalsCall,
  type Count,
  cardinalityCall,
  diskUseCall,
  handleShardCalls,
  retentionCall,
  type ShardSize,
  shardSizesCall,
  splitCall,
  syncStoresCall,
  type WorkerCardinality,
} from './calls.ts';
export { ClusterView } from './cluster_view.ts';
export { compressSamples, decompressSamples } from './compressed_samples.ts';
export {
  acceptGapCall,
  addLossCall,
  type ControlMessage,
  changeInSyncCall,
  commitGapCall,
  connectCall,
  dataLostCall,
  foundDataCall,
  handedOverCall,
  listenerOpenedCall,
  mayMoveCall,
  noteBackdatingCall,
  noteTurnCall,
  noteUnlistedCall,
  pingCall,
  type SyncChange,
  syncedCall,
  takeTurnCall,
  writableCall,
} from './control_calls.ts';
export { DeletionFence } from './deletion_fence.ts';
export { diskReserveBytes, fullOwners } from './disk_reserve.ts';
export { actorErrorCodes, missedDeletionError, noTableError, notOwnerError } from './errors.ts';
export { HostedShards, type ReadableShards } from './hosted_shards.ts';
export { KeyPlacement } from './key_placement.ts';
export {
  type Deletion,
  type DeletionList,
  deletionsPerGeneration,
  generationOfDeletion,
  type NumberedDeletion,
  rangesOf,
} from './known_deletions.ts';
export type {
  BucketState,
  ClusterState,
  DeletionBounds,
  SplitStatus,
  StoreAction,
  StreamListeners,
} from './messages.ts';
export { notesOf } from './notes.ts';
export { PeerChannel } from './peer_channel.ts';
export { PresentTable } from './present_table.ts';
export type {
  FederateOutcome,
  FederateSpec,
  OtlpRequest,
  RemoteReadPart,
  RemoteReadSpec,
  RemoteReadStart,
  RemoteWriteOutcome,
  RemoteWriteRequest,
} from './remote_messages.ts';
export { type RetentionReport, unevenRetention } from './retention_reports.ts';
export { ShardGroups, seriesCounter } from './shard_groups.ts';
export type { ShardMessage } from './shard_messages.ts';
export { ShardSplitter } from './shard_splitter.ts';
export { actOnStores, repeatDeletions } from './store_actions.ts';
export type { GuardedStore } from './store_damage.ts';
export {
  noteSplits,
  type StoreLayout,
  storeCycle,
  storeFolder,
  storeOfShard,
  storesOfWorker,
  workerOfShard,
} from './store_layout.ts';
export { isListed, tableValidMs } from './table_view.ts';
export { WorkerConnections } from './worker_connections.ts';
export {
  assertFence,
  assertOwner,
  dropsDeleted,
  fenceOf,
  mayBeOvertaken,
  needsExactPlacement,
  type Write,
  type WriteFence,
} from './write_fence.ts';
export {
  type ClientOrigin,
  type WriteKind,
  type WriteOrigin,
  writeKinds,
} from './write_kinds.ts';
