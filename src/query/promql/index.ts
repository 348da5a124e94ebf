export * from '../../lib/promql/index.ts';
export { decodePartial, decodePartialInSteps, encodePartial, encodePartialInSteps } from './codec/partial.ts';
export { encodeSide } from './codec/side.ts';
export { reportedLabels } from './distribute/dependency.ts';
export { type DistributedPlan, distribute, type NotPushed } from './distribute/distribute.ts';
export { emptyWithout, type SelectorReach } from './distribute/empty_without.ts';
export { monotoneReads } from './distribute/monotone.ts';
export { hasInnerAggregation, type JobRule } from './distribute/nested.ts';
export {
  evaluatePartial,
  finishPartial,
  mergePartials,
  type PartialAggregate,
  parseFragment,
  withSideStats,
} from './distribute/partial.ts';
export {
  Engine,
  type EngineFeatures,
  type EngineOptions,
  type EvaluationOptions,
  type EvaluationRange,
} from './engine.ts';
export { vectorBytes } from './eval/column_bytes.ts';
export { isDownsamplingInfo } from './eval/downsampling_notes.ts';
export { bytesOfSeries, type Sources } from './eval/prefetch.ts';
export { type OperatorRun, QueryProfile } from './eval/profile.ts';
export { copySeries } from './eval/values.ts';
export { explain } from './explain.ts';
export { labelSetsJson, resultBlocks } from './result_json.ts';
export type {
  EngineLimits,
  EvaluationTimings,
  MatrixSeries,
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
export { wrappedStorage } from './wrapped_storage.ts';
