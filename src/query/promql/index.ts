export { decodeLabelSets, encodeLabelSets } from './codec/label_table.ts';
export { decodePartial, decodePartialInSteps, encodePartial, encodePartialInSteps } from './codec/partial.ts';
export { decodeSeries, decodeSeriesInSteps, encodeSeries, encodeSeriesInSteps } from './codec/series.ts';
export { encodeSide } from './codec/side.ts';
export { type DistributedPlan, distribute, type NotPushed } from './distribute/distribute.ts';
export { emptyWithout, type SelectorReach } from './distribute/empty_without.ts';
export { hasInnerAggregation, type JobRule } from './distribute/nested.ts';
export {
  evaluatePartial,
  finishPartial,
  mergePartials,
  type PartialAggregate,
  withSideStats,
} from './distribute/partial.ts';
export {
  Engine,
  type EngineFeatures,
  type EngineOptions,
  type EvaluationOptions,
  type EvaluationRange,
} from './engine.ts';
export { BatchTooLargeError, isMemoryError, SeriesApartError } from './errors.ts';
export { vectorBytes } from './eval/column_bytes.ts';
export { isDownsamplingInfo } from './eval/downsampling_notes.ts';
export { bytesOfSeries, type Sources } from './eval/prefetch.ts';
export { type OperatorRun, QueryProfile } from './eval/profile.ts';
export { floatColumn } from './eval/short_columns.ts';
export { copySeries } from './eval/values.ts';
export { explain } from './explain.ts';
export * from './language.ts';
export type { HistogramUse } from './parse/tree.ts';
export { BatchMemory, batchBytesOf, type Charge, collectingAfter, MemoryScope } from './query_memory.ts';
export { resultBlocks } from './result_json.ts';
export type {
  EngineLimits,
  EvaluationTimings,
  MatrixSeries,
  PartsPlan,
  QueryRange,
  QueryResult,
  QueryStats,
  QueryValue,
  RemoteResult,
  RemoteSource,
  SampleStats,
  SelectRequest,
  SplitPlan,
  StepMatrix,
  StepSeries,
  Storage,
} from './types.ts';
export { Column } from './types.ts';
export { wrappedStorage } from './wrapped_storage.ts';
