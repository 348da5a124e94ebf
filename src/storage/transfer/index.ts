export { blockLengthMaxMs, spanAt } from './blocks.ts';
export { TransferClient } from './client.ts';
export { ClusterApi, type NodeConnection } from './cluster_api.ts';
export {
  type BackedUpState,
  type DocumentField,
  documentKinds,
  documentsOf,
  type StateItem,
  type StateKeeper,
  type StateOutcome,
} from './cluster_state.ts';
export { coordinateTransfer } from './coordinator.ts';
export { doubtsOf, doubtWarning, restoredDoubt } from './doubts.ts';
export {
  type ClusterInfo,
  type EntryUsage,
  requestDeadlineMs,
  type Selection,
  type StoredRange,
  shardOfRequest,
  transferKind,
  transferRequestType,
} from './protocol.ts';
export { type SeriesWriter, sliceOf, type WriteCounts } from './series_writer.ts';
export { handleTransferCall, transferCall } from './worker_transfers.ts';
