export { cutWrite } from './cut/cut_write.ts';
export { cutWrite2 } from './cut/cut_write2.ts';
export { ownPart, type PartChoice, type Parts } from './cut/parts.ts';
export { type SentLabel, type SentLabels, SentText } from './cut/sent_labels.ts';
export { RemoteWriteDecoder, type RemoteWriteOptions } from './decode_write.ts';
export { RemoteWrite2Decoder, type RemoteWrite2Options } from './decode_write2.ts';
export { RemoteRequestError, remoteErrorCodes } from './errors.ts';
export { FederateBody } from './federate/body.ts';
export { withFingerprints } from './fingerprints/fingerprinted_part.ts';
export { Fingerprinter } from './fingerprints/fingerprinter.ts';
export { loadOtlp } from './load_otlp.ts';
export { createRemoteWriteMetrics, type RemoteWriteMetrics } from './metrics.ts';
export type { OtlpBody } from './otlp/body.ts';
export type { OtlpRules } from './otlp/family.ts';
export type { DecodedOtlp } from './otlp/translate.ts';
export { ProtoWriter } from './proto_writer.ts';
export { chunkAt, type FrameOptions, frames } from './read/chunks.ts';
export { chunkedSeries, encodeReadRequest, type RemoteSelection, sampledSeries } from './read/client.ts';
export {
  decodeReadRequest,
  type ReadQuery,
  type ReadRequest,
  type ReadResponseType,
} from './read/request.ts';
export { SampledResponse } from './read/samples.ts';
export * from './settings.ts';
export { uncompressWrite } from './snappy.ts';
export type { DecodedRemoteWrite, Relabeled } from './write_assembly.ts';
export { writeHistogramRow as writeRemoteHistogram } from './write_histogram.ts';
export { admission, mayChangeLabel, mayMergeSeries, setLabelsOf, type WriteRules } from './write_rules.ts';
