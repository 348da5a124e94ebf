export type { Block } from './block/block.ts';
export type { BlockCopy, BlockIntake } from './block/block_copy.ts';
export { type BlockHeader, storedBytes } from './block/block_header.ts';
export type { BucketBlock } from './block/bucket_blocks.ts';
export { fitWhenOverlapping } from './block/compaction_plan.ts';
export { BlockError, blockErrorCodes, isBucketError } from './block/errors.ts';
export {
  blockRangeMs,
  compactedBlockRangeMs,
  compactedLengthsMs,
  isLong,
  lengthForAge,
} from './block/limits.ts';
export { compareMetricFirst } from './block/order.ts';
export {
  type BlockSpan,
  encodeBlock,
  mergeColumns,
  type Pausing,
  PortableBlock,
} from './block/portable_block.ts';
export type { Usage } from './block/series_sets.ts';
export { assertDeletion } from './block/tombstone.ts';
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
export type { ActiveSeriesRequest } from './shard/active_series.ts';
export { futureToleranceMs, lagMaxMs } from './shard/admission.ts';
export type { DeletedRange } from './shard/deletions.ts';
export { hasDeltas, totalIdleMsMax } from './shard/delta_totals.ts';
export type { ExportedBatch } from './shard/export.ts';
export { IdTable } from './shard/id_table.ts';
export type { ShardObserver } from './shard/observer.ts';
export { OfflineStore, type OfflineStoreDeps } from './shard/offline_store.ts';
export { ReplicaBatches } from './shard/replica_batches.ts';
export type { Replicate, ReplicateOptions } from './shard/replicate.ts';
export { SentRecords } from './shard/sent_records.ts';
export {
  type Census,
  type Grant,
  type GroupUse,
  type MetricCount,
  RefusedSeries,
  SeriesQuotas,
} from './shard/series_quotas.ts';
export type { DeletionCursor } from './shard/series_reads.ts';
export { SeriesReserve } from './shard/series_reserve.ts';
export { movedBeforeMs } from './shard/shard_bucket.ts';
export { findLabels, findSeries } from './shard/shard_labels.ts';
export { headReadMax } from './shard/shard_queries.ts';
export type { StoredSeries } from './shard/shard_scan.ts';
export type { ShardSlice } from './shard/shard_slices.ts';
export type {
  AppendOptions,
  BlockOptions,
  ExemplarSeries,
  PassOn,
  ShardReader,
  ShardStats,
  ShardStore,
} from './shard/shard_store.ts';
export { rangeOfSlices } from './shard/slice_sources.ts';
export { copyStore } from './shard/store_copy.ts';
export {
  openStoreDirectory,
  type StoreDirectory,
  type StoreOptions,
  type StoreSettings,
} from './shard/store_directory.ts';
export type { PreparedRecord, StreamRecords } from './shard/stream_records.ts';
export {
  type AppendOutcome,
  countVerdict,
  emptyOutcome,
  SampleVerdict,
} from './shard/verdicts.ts';
export type { NewSeries, SampleParts } from './wal/record.ts';
export type { ForeignOrigin, Missing } from './wal/stamp_log.ts';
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
