export type { Block } from './block/block.ts';
export { type BlockTotal, sumBlocks } from './block/block_totals.ts';
export { fitWhenOverlapping } from './block/compaction/compaction_plan.ts';
export type { BlockCopy } from './block/copy/block_copy.ts';
export type { BlockIntake } from './block/copy/block_intake.ts';
export { filePieceBytes } from './block/copy/file_pieces.ts';
export {
  type BlockSpan,
  encodeBlock,
  mergeColumns,
  type Pausing,
  PortableBlock,
} from './block/copy/portable_block.ts';
export { BlockError, blockErrorCodes, isBucketError } from './block/errors.ts';
export { type BlockHeader, storedBytes } from './block/format/block_header.ts';
export { assertDeletion } from './block/format/tombstone.ts';
export { compareMetricFirst } from './block/index/order.ts';
export type { Usage } from './block/index/series_sets.ts';
export {
  blockRangeMs,
  compactedBlockRangeMs,
  compactedLengthsMs,
  isLong,
  lengthForAge,
} from './block/limits.ts';
export type { BucketBlock } from './block/read/bucket_blocks.ts';
export type { Cardinality, NamedCount } from './cardinality.ts';
export {
  addDigests,
  addSamples,
  type Digest,
  type Digests,
  digestSliceMs,
  emptyDigest,
  histogramDifference,
  isSameDigest,
  readDigests,
  sliceAt,
  writeDigests,
} from './digest.ts';
export type {
  EngineCapabilities,
  KeyOperation,
  KeyRange,
  OpenEngine,
  ReadOptions,
  StoreEngine,
} from './engine.ts';
export { assertEngineLoads, type EngineName, engineNamed, engineNames } from './engines.ts';
export { FatalStoreError, isSplitError, StoreError, splitError, storeErrorCodes } from './errors.ts';
export type { FsyncPolicy } from './group_commit.ts';
export { DiskStoreFiles } from './integrity/disk_store_files.ts';
export { formatRange, type Incident, type Loss, type TimeRange } from './integrity/incident.ts';
export type { CheckScope } from './integrity/store_check.ts';
export type { StoreFiles } from './integrity/store_files.ts';
export { StoreIntegrity } from './integrity/store_integrity.ts';
export type { LabelQuery } from './label_query.ts';
export { FoundLabels } from './label_query.ts';
export { type ClusterHistory, type Lifetime, lifetimesOf } from './retention/history.ts';
export { Stage } from './retention/stage.ts';
export { type DeletedRange, isAnyInRanges } from './shard/maintenance/deletions.ts';
export { movedBeforeMs } from './shard/maintenance/shard_bucket.ts';
export type { ActiveSeriesRequest } from './shard/read/active_series.ts';
export type { DeletionCursor } from './shard/read/series_reads.ts';
export { findLabels, findSeries } from './shard/read/shard_labels.ts';
export { headReadMax } from './shard/read/shard_queries.ts';
export type { ShardSlice } from './shard/read/shard_slices.ts';
export { type ReplicaBatch, readBatchRecord, writeBatchRecord } from './shard/replica/batch_records.ts';
export type { ExportedBatch } from './shard/replica/export.ts';
export { ReplicaBatches } from './shard/replica/replica_batches.ts';
export type { Replicate, ReplicateOptions } from './shard/replica/replicate.ts';
export type { StoredSeries } from './shard/replica/shard_scan.ts';
export { rangeOfSlices } from './shard/replica/slice_sources.ts';
export type { PreparedRecord, StreamRecords } from './shard/replica/stream_records.ts';
export type { MissingRecords } from './shard/replica/sync_source.ts';
export { IdTable } from './shard/restart/id_table.ts';
export type {
  AppendOptions,
  BlockOptions,
  ExemplarSeries,
  PassOn,
  ShardReader,
  ShardStats,
  ShardStore,
} from './shard/shard_store.ts';
export { OfflineStore, type OfflineStoreDeps } from './shard/store/offline_store.ts';
export { copyStore } from './shard/store/store_copy.ts';
export {
  openStoreDirectory,
  type StoreDirectory,
  type StoreOptions,
  type StoreSettings,
} from './shard/store/store_directory.ts';
export { hasDeltas, totalIdleMsMax } from './shard/write/delta_totals.ts';
export { futureToleranceMs, lagMaxMs, oldestOf } from './shard/write/head_appender.ts';
export type { ShardObserver } from './shard/write/observer.ts';
export { churnBound, churnPrefix, groupKey, type MetricCount } from './shard/write/quota_groups.ts';
export { RefusedSeries, whileDividing } from './shard/write/quota_refusals.ts';
export {
  type Census,
  type Grant,
  type GroupCounter,
  type GroupUse,
  SeriesQuotas,
} from './shard/write/series_quotas.ts';
export { headSeriesBytes, SeriesReserve, seriesWeight } from './shard/write/series_reserve.ts';
export {
  type AppendOutcome,
  countVerdict,
  emptyOutcome,
  SampleVerdict,
} from './shard/write/verdicts.ts';
export type { NewSeries, SampleParts } from './wal/record.ts';
export type { ForeignOrigin, MarkedRange, Missing } from './wal/stamp_log.ts';
export {
  hasStamp,
  noStamps,
  readStamp,
  readStampVector,
  type Stamp,
  type StampVector,
  writeStamp,
  writeStampVector,
} from './wal/stamps.ts';
