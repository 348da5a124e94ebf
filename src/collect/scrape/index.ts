export { type JobAdmission, ScrapeAdmission, type ScrapeMemory, type ScrapeTicket } from './admission.ts';
export { BodyRoom, NoRoomError } from './body.ts';
export type { ScrapeCounts } from './collector.ts';
export { ExpositionError, isSkipped, isUnanswered, ScrapeError, type ScrapeErrorCode } from './errors.ts';
export { formatOpenMetricsFloat, parseFloatBytes } from './exposition/number.ts';
export { OpenMetricsReader } from './exposition/openmetrics.ts';
export { type ExpositionSink, type MetadataKind, plainExposition, SampleNumber } from './exposition/sink.ts';
export { FailureLog } from './failure_log.ts';
export {
  createHttpClient,
  type HttpClient,
  type HttpGet,
  type HttpResponse,
  testConnection,
  unpackFetched,
} from './http_client.ts';
export {
  headersOf,
  type RefusedSamples,
  ScrapeLoop,
  type ScrapeLoopDeps,
  type ScrapeResult,
} from './loop.ts';
export type { MetricMetadata } from './metadata.ts';
export {
  createScrapeMetrics,
  type MetadataSize,
  registerMetadataMetrics,
  type ScrapeMetrics,
} from './metrics.ts';
export { lateShareMax, nextScrapeMs, scrapeTimestampMs, targetOffsetMs } from './schedule.ts';
export * from './settings.ts';
