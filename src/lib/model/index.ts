export {
  type Assignment,
  type NodeSet,
  type ShardsAt,
  StaleTableError,
  type UnreachableShards,
} from './assignment.ts';
export { BatchColumns } from './batch_columns.ts';
export type { BatchExemplar, BatchMetadata } from './batch_extras.ts';
export { type BatchRoster, noteStoreRefs, RosterBuilder, type RosterOwner } from './batch_roster.ts';
export type { BucketAction, BucketOutcome, BucketReport } from './bucket_status.ts';
export { ByteTable } from './byte_table.ts';
export { type ColumnMemory, ColumnPool } from './column_pool.ts';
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
} from './columns.ts';
export { durationMaxMs, formatDuration, parseDuration, parseSignedDuration } from './durations.ts';
export { BadRegexError, DurationError, HistogramError } from './errors.ts';
export { exemplarLabels } from './exemplar_labels.ts';
export { emptyFingerprint, hashOfBytes, hashOfText, mixHash } from './fingerprint.ts';
export { fromFlat, type LabelsFlat } from './flat_labels.ts';
export { Fold, type FoldKind, type FoldRequest, Folds } from './folds.ts';
export { parseGoBool } from './go_bool.ts';
export { type AdditionRemarks, HistogramAccumulator } from './histogram/accumulator.ts';
export {
  customBucketsSchema,
  exponentialBound,
  exponentialSchemaMax,
  exponentialSchemaMin,
  isCustomSchema,
  isExponentialSchema,
} from './histogram/bounds.ts';
export { readHistogram, writeHistogram } from './histogram/codec.ts';
export { type Bucket, CounterResetHint, type HistogramFields, type Span } from './histogram/fields.ts';
export { FloatHistogram, type HistogramSum, soundHistogram } from './histogram/float_histogram.ts';
export { hashHistogram } from './histogram/hash.ts';
export { countsFromDeltas, deltasFromCounts } from './histogram/spans.ts';
export { HistogramTotal, readSoundHistogram } from './histogram/total.ts';
export {
  type DownsamplingRule,
  type HistoryInForce,
  type HistoryRules,
  keptMs,
  longestRetentionMs,
  type RetentionRule,
} from './history_rules.ts';
export {
  describeGap,
  type FilledRange,
  gapId,
  gapTime,
  hasShard,
  isLoss,
  type KnownGap,
  maySelect,
  missedBetween,
  withGap,
  withoutDiskOf,
  withoutFilled,
} from './known_gaps.ts';
export {
  keepingLabels,
  type LabelFunction,
  labelCache,
  labelCacheBytesDefault,
  withoutLabels,
} from './label_cache.ts';
export { sortByLabels } from './label_order.ts';
export { labelSetBytes, labelTextBytes, seriesPage, textPage } from './label_pages.ts';
export { type LabelSets, LabelSetTable, NumberedLabelSets } from './label_sets.ts';
export {
  compareBytes,
  DuplicateLabelError,
  Labels,
  LabelsBuilder,
  metadataLabels,
  metricNameLabel,
  senderLabel,
} from './labels.ts';
export { readLabels, writeLabels } from './labels_codec.ts';
export { LabelsIndex, LabelsMap } from './labels_map.ts';
export { Matcher, MatchType, matchersCovering, matchesAll, metricNameOf } from './matcher.ts';
export { bucketReason, lostSamplesReason, type UnevenRetention } from './missing_data.ts';
export {
  type EscapingScheme,
  escapeName,
  escapingSchemes,
  isValidLabelName,
  isValidMetricName,
  type NameScheme,
  unescapeName,
} from './names.ts';
export { formatFloat, formatFloatE, formatFloatG, formatFloatJson, parseFloatText } from './numbers.ts';
export { sentMetadata, withOwnedMetadata } from './owned_metadata.ts';
export { type AccessEntry, type RuleAuthor, type RuleOwner, tenantProblem } from './ownership.ts';
export { nextBlockLength, type PartColumn, PartMemory } from './part_memory.ts';
export type { PartsPlan } from './parts_plan.ts';
export { changedSince, type PastChangeList, PastChanges } from './past_changes.ts';
export { type PieceEnd, PieceTable } from './piece_table.ts';
export {
  type JobPlacement,
  type Placement,
  type PlacementRule,
  placementShard,
  unsettledMs,
} from './placement.ts';
export { quoteGo } from './quote.ts';
export { AnchoredRegex } from './regex/anchored_regex.ts';
export { re2 } from './regex/engine.ts';
export { limitId, type SeriesLimit } from './series_limit.ts';
export {
  compileScope,
  isSubscope,
  isWithinScope,
  type MatcherSpec,
  type SeriesScope,
  scopeTest,
  scopeText,
} from './series_scope.ts';
export { conflictingJobs, descendantsOf, halfOf, type Share, type Split, shareOf } from './splits.ts';
export {
  isStaleAt,
  isStaleNaN,
  normalNaNBits,
  setNormalNaN,
  setStaleNaN,
  staleNaNBits,
  staleNaNWords,
} from './stale.ts';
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
} from './summaries.ts';
export { type SymbolLimits, SymbolTable } from './symbols.ts';
export { decodeUtf8, TextCache } from './text_cache.ts';
export {
  formatGoTime,
  formatTimestamp,
  parseRfc3339,
  parseSecondsOrDuration,
  parseTimestamp,
  TimestampError,
} from './timestamps.ts';
export { unescapeGo } from './unquote.ts';
export {
  deltaStartTime,
  notePrefix,
  uncachedStoreRef,
  type WriteBatch,
  WriteBatchBuilder,
} from './write_batch.ts';
export {
  decodeWriteBatch,
  encodeWriteBatch,
  readHistograms,
  readMetadata,
  writeBatchVersion,
  writeHistograms,
  writeMetadata,
} from './write_batch_codec.ts';
export {
  type Hash64,
  hashMod,
  hashModulusMax,
  hashToBigInt,
  xxHash64,
  xxHash64Bytes,
  xxHash64Words,
} from './xxhash64.ts';
