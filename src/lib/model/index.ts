export { BatchColumns } from './batch/batch_columns.ts';
export type { BatchExemplar, BatchMetadata } from './batch/batch_extras.ts';
export { type BatchRoster, noteStoreRefs, RosterBuilder, type RosterOwner } from './batch/batch_roster.ts';
export { type ColumnMemory, ColumnPool } from './batch/column_pool.ts';
export {
  deltaStartTime,
  isStartZero,
  isStartZeroAt,
  notePrefix,
  type WriteBatch,
  WriteBatchBuilder,
  withStartZeros,
} from './batch/write_batch.ts';
export {
  decodeWriteBatch,
  encodeWriteBatch,
  readMetadata,
  writeBatchVersion,
  writeMetadata,
} from './batch/write_batch_codec.ts';
export { readWholeHistograms } from './compat/histograms_0_5.ts';
export { BadRegexError, DurationError, HistogramError, RegexLimitError } from './errors.ts';
export { ByteTable } from './hashing/byte_table.ts';
export { emptyFingerprint, hashOfBytes, hashOfText, mixHash } from './hashing/fingerprint.ts';
export { type PieceEnd, PieceTable } from './hashing/piece_table.ts';
export {
  type Hash64,
  hashMod,
  hashModulusMax,
  hashToBigInt,
  xxHash64,
  xxHash64Bytes,
  xxHash64View,
  xxHash64Words,
} from './hashing/xxhash64.ts';
export { hasHeartbeatLabel, heartbeatLabel, isHeartbeat } from './heartbeat.ts';
export {
  customBucketsSchema,
  exponentialBound,
  exponentialSchemaMax,
  exponentialSchemaMin,
  isCustomSchema,
  isExponentialSchema,
  sameBounds,
} from './histogram/bounds.ts';
export { BucketList } from './histogram/bucket_list.ts';
export { readHistogram, readHistogramRow, writeHistogram, writeHistogramRow } from './histogram/codec.ts';
export { HistogramColumn, type HistogramMatrix, RowMemory } from './histogram/column.ts';
export { CountList, compactInPlace } from './histogram/count_list.ts';
export {
  type Bucket,
  CounterResetHint,
  type HistogramFields,
  mergeHints,
  type Span,
} from './histogram/fields.ts';
export { FloatHistogram, soundHistogram } from './histogram/float_histogram.ts';
export type { FoldedHistograms, FoldKind } from './histogram/fold.ts';
export { hashHistogram } from './histogram/hash.ts';
export { BucketLayout, HistogramCell } from './histogram/layout.ts';
export { readLayout, writeLayout } from './histogram/layout_codec.ts';
export { HistogramPacker, histogramAt, PackedHistograms } from './histogram/packed.ts';
export { HistogramFlag, HistogramRow, RowBuilder } from './histogram/row.ts';
export { readRow, sampleFlags, skipRow } from './histogram/row_codec.ts';
export { countsFromDeltas } from './histogram/spans.ts';
export { HistogramTotal, readSoundHistogram } from './histogram/total.ts';
export { alertSeriesNames, withoutAlerts } from './labels/alert_series.ts';
export { exemplarLabels, isExemplarTooLong } from './labels/exemplar_labels.ts';
export { fromFlat, type LabelsFlat } from './labels/flat_labels.ts';
export {
  keepingLabels,
  type LabelFunction,
  labelCache,
  labelCacheBytesDefault,
  withoutLabels,
} from './labels/label_cache.ts';
export { sortByLabels } from './labels/label_order.ts';
export { labelSetBytes, labelTextBytes, seriesPage, textPage } from './labels/label_pages.ts';
export {
  type LabelSets,
  LabelSetTable,
  NumberedLabelSets,
  type SeriesPlacement,
  type SharedText,
} from './labels/label_sets.ts';
export {
  compareBytes,
  DuplicateLabelError,
  Labels,
  LabelsBuilder,
  metadataLabels,
  metricNameLabel,
  senderLabel,
} from './labels/labels.ts';
export { readLabels, writeLabels } from './labels/labels_codec.ts';
export { LabelsIndex, LabelsMap } from './labels/labels_map.ts';
export { Matcher, MatchType, matchersCovering, matchesAll, metricNameOf } from './labels/matcher.ts';
export {
  type EscapingScheme,
  escapeName,
  escapingSchemes,
  isValidLabelName,
  isValidMetricName,
  type NameScheme,
  unescapeName,
} from './labels/names.ts';
export {
  joinedValues,
  labelsLength,
  labelsMax,
  seriesLengthMax,
  seriesSizeFault,
  tooLongLabels,
  tooManyLabels,
} from './labels/series_size.ts';
export { type SymbolLimits, SymbolTable } from './labels/symbols.ts';
export {
  type DownsamplingRule,
  type HistoryInForce,
  type HistoryRules,
  keptMs,
  longestRetentionMs,
  type RetentionRule,
} from './policy/history_rules.ts';
export { sentMetadata, withOwnedMetadata } from './policy/owned_metadata.ts';
export {
  type AccessEntry,
  type ListedOwner,
  type RuleAuthor,
  type RuleOwner,
  teamOf,
  tenantProblem,
} from './policy/ownership.ts';
export { exceededRetentionsMs, hasRetention, underRetentionEntry } from './policy/retention_reach.ts';
export { limitId, type SeriesLimit } from './policy/series_limit.ts';
export {
  compileScope,
  isSameScope,
  isSubscope,
  isWithinScope,
  type MatcherSpec,
  type Overlap,
  overlapsOf,
  type SeriesScope,
  scopeTest,
  scopeText,
} from './policy/series_scope.ts';
export { AnchoredRegex, alertRepetitionsMax } from './regex/anchored_regex.ts';
export { re2 } from './regex/engine.ts';
export { quoteMeta } from './regex/quote_meta.ts';
export { expandedSize } from './regex/size.ts';
export {
  foldedSeries,
  type Lookups,
  lowerBound,
  pointsOf,
  type SampledRanges,
  type SeriesColumns,
  sampleCountOf,
  seriesOfPoints,
  seriesWithin,
} from './samples/columns.ts';
export { Fold, type FoldRequest, Folds } from './samples/folds.ts';
export { metricTypes } from './samples/metric_types.ts';
export { nextBlockLength, type PartColumn, PartMemory } from './samples/part_memory.ts';
export type { PartsPlan } from './samples/parts_plan.ts';
export {
  isStaleAt,
  isStaleNaN,
  normalNaNBits,
  setNormalNaN,
  setStaleNaN,
  staleNaNBits,
  staleNaNWords,
} from './samples/stale.ts';
export {
  followsPrevious,
  type Points,
  pickPoints,
  Summary,
  sliceSummaries,
  summarizedAfterMs,
  summarizedGapMsMax,
  summaryAt,
  summaryFields,
  unitePoints,
} from './samples/summaries.ts';
export {
  formatGoTime,
  formatTimestamp,
  parseDateTime,
  parseRfc3339,
  parseSecondsOrDuration,
  parseTimestamp,
  TimestampError,
} from './samples/timestamps.ts';
export {
  type Assignment,
  type NodeSet,
  type ShardsAt,
  StaleTableError,
  type UnreachableShards,
} from './shards/assignment.ts';
export { type Backdating, backdatedTo, joinBackdating, oldestBackdatedMs } from './shards/backdating.ts';
export type { BucketAction, BucketOutcome, BucketReport } from './shards/bucket_status.ts';
export {
  describeGap,
  distinctGaps,
  type FilledRange,
  type GapSeries,
  gapId,
  gapSeriesOf,
  gapTime,
  hasShard,
  isDoubt,
  isLoss,
  isRuleGap,
  type KnownGap,
  maySelect,
  missedBetween,
  outageMsMax,
  withGap,
  withoutDiskOf,
  withoutFilled,
} from './shards/known_gaps.ts';
export {
  bucketReason,
  graverFault,
  type PartialResponse,
  type ShardFault,
  type UnevenRetention,
} from './shards/missing_data.ts';
export { changedSince, type PastChangeList, PastChanges } from './shards/past_changes.ts';
export {
  type JobPlacement,
  type Placement,
  type PlacementRule,
  placementShard,
  unsettledMs,
} from './shards/placement.ts';
export { conflictingJobs, descendantsOf, halfOf, type Share, type Split, shareOf } from './shards/splits.ts';
export { durationMaxMs, formatDuration, parseDuration, parseSignedDuration } from './text/durations.ts';
export { parseGoBool } from './text/go_bool.ts';
export { formatFloat, formatFloatE, formatFloatG, formatFloatJson, parseFloatText } from './text/numbers.ts';
export { quoteGo } from './text/quote.ts';
export { decodeBytes } from './text/stray_bytes.ts';
export { decodeUtf8, TextCache } from './text/text_cache.ts';
export { unescapeGo } from './text/unquote.ts';
