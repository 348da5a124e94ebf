/** The payloads of read requests (proto/torchring/v1/query.proto) to and from bytes. */

import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import {
  type ExecutePayload,
  ExecutePayloadSchema,
  type LabelMatcher,
  type LookupPart,
  PastChangeListSchema,
  type SelectPart,
} from '../../../proto/gen/torchring/v1/query_pb.ts';
import {
  ByteFormatError,
  ByteReader,
  ByteWriter,
  concatBytes,
  endsStep,
  type Steps,
} from '../../lib/base/index.ts';
import {
  AnchoredRegex,
  Labels,
  Matcher,
  type MatchType,
  type PastChangeList,
} from '../../lib/model/index.ts';
import type { HistogramUse } from '../../lib/promql/index.ts';
import type { JobRule, SelectRequest } from '../promql/index.ts';

export const ExecuteKind = {
  Select: 'select',
  Partial: 'partial',
  Series: 'series',
  LabelNames: 'label_names',
  LabelValues: 'label_values',
  Exemplars: 'exemplars',
  PastChanges: 'past_changes',
  Presence: 'presence',
  Batch: 'batch',
} as const;
export type ExecuteKind = (typeof ExecuteKind)[keyof typeof ExecuteKind];

export interface LookupRequest {
  /** Series that match any of these sets; none = every series. */
  readonly anyOf: readonly (readonly Matcher[])[];
  readonly fromMs: number;
  readonly toMs: number;
  /** Only the first `limit` results in sort order are needed. Absent or 0 means all. */
  readonly limit?: number;
  /** Series lookups: returns only series that sort after this one. */
  readonly after?: Labels | undefined;
  /** Series lookups: includes series with a downsampled point next to the range, as a selection does. */
  readonly takesNeighbours?: boolean | undefined;
}

export const matcherSets = ({ anyOf }: LookupRequest): LookupRequest['anyOf'] =>
  anyOf.length === 0 ? [[]] : anyOf;

const uint32Max = 2 ** 32 - 1;

type MatcherInit = Pick<LabelMatcher, 'type' | 'name' | 'value' | 'oneOf'>;

const matcherInits = (matchers: readonly Matcher[]): MatcherInit[] =>
  matchers.map(({ type, name, value, listed = [] }) => ({ type, name, value, oneOf: [...listed] }));

/** Throws CodedError on a matcher that does not compile. */
export function matchersOf(matchers: readonly MatcherInit[]): Matcher[] {
  return AnchoredRegex.ofRequest(() =>
    matchers.map(({ type, name, value, oneOf }) =>
      oneOf.length > 0 ? Matcher.oneOf(name, new Set(oneOf)) : Matcher.create(type as MatchType, name, value),
    ),
  );
}

interface Envelope {
  readonly tableVersion: number;
  readonly deadlineMs: number;
  /** The response reports what was read from each shard. Default false. */
  readonly tellsShards?: boolean;
}

/** What an executor needs to know of a selection. */
type SelectPartRequest = Pick<
  SelectRequest,
  'matchers' | 'fromMs' | 'toMs' | 'newestAt' | 'sampled' | 'unneeded'
>;

/** `memoryMax` limits the bytes of samples on the executor; 0 means unlimited. */
export function encodeSelect(
  envelope: Envelope,
  part: SelectPartRequest,
  memoryMax: number,
  isEssential = false,
): Uint8Array {
  const { matchers, fromMs, toMs, newestAt, sampled, unneeded = 0 } = part;
  return encode(envelope, {
    case: 'select',
    value: {
      matchers: matcherInits(matchers),
      fromMs: BigInt(fromMs),
      toMs: BigInt(toMs),
      newestFirstMs: BigInt(newestAt?.firstMs ?? 0),
      newestStepMs: BigInt(newestAt?.stepMs ?? 0),
      newestSteps: newestAt?.steps ?? 0,
      sampledLengthMs: BigInt(sampled?.lengthMs ?? 0),
      sampledStepMs: BigInt(sampled?.stepMs ?? 0),
      memoryMax: BigInt(memoryMax),
      isEssential,
      unneeded,
    },
  });
}

export function selectRequestOf(part: SelectPart): SelectRequest {
  const { matchers, fromMs, toMs, newestFirstMs, newestStepMs, newestSteps } = part;
  const newestAt = { firstMs: Number(newestFirstMs), stepMs: Number(newestStepMs), steps: newestSteps };
  const sampled = {
    firstMs: Number(fromMs),
    lengthMs: Number(part.sampledLengthMs),
    stepMs: Number(part.sampledStepMs),
  };
  return {
    matchers: matchersOf(matchers),
    fromMs: Number(fromMs),
    toMs: Number(toMs),
    stepMs: newestAt.stepMs,
    ...(newestSteps === 0 ? {} : { newestAt }),
    ...(sampled.stepMs === 0 ? {} : { sampled }),
  };
}

export interface PartialRequest {
  readonly expr: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
  readonly lookbackMs: number;
  readonly samplesMax: number;
  /** The default subquery step. */
  readonly subqueryStepMs: number;
  readonly countsSteps: boolean;
  readonly histogramUse?: HistogramUse;
  readonly keepsTypeLabels?: boolean;
  readonly memoryMax?: number;
  readonly isEssential?: boolean;
  /** The encoded sides of its joins. */
  readonly sides?: Uint8Array[];
  readonly reportedLabels?: string[];
}

export function encodePartialRequest(envelope: Envelope, part: PartialRequest): Uint8Array {
  return encode(envelope, {
    case: 'partial',
    value: {
      expr: part.expr,
      startMs: BigInt(part.startMs),
      endMs: BigInt(part.endMs),
      stepMs: BigInt(part.stepMs),
      lookbackMs: BigInt(part.lookbackMs),
      samplesMax: BigInt(part.samplesMax),
      subqueryStepMs: BigInt(part.subqueryStepMs),
      countsSteps: part.countsSteps,
      histogramUse: part.histogramUse ?? 0,
      dropsTypeLabels: part.keepsTypeLabels !== true,
      memoryMax: BigInt(part.memoryMax ?? 0),
      isEssential: part.isEssential === true,
      sides: part.sides ?? [],
      reportedLabels: part.reportedLabels ?? [],
    },
  });
}

export function encodeLookup(
  envelope: Envelope,
  kind: 'series' | 'labelNames' | 'labelValues' | 'exemplars',
  request: LookupRequest,
  label = '',
): Uint8Array {
  const value = {
    anyOf: request.anyOf.map((matchers) => ({ matchers: matcherInits(matchers) })),
    fromMs: BigInt(request.fromMs),
    toMs: BigInt(request.toMs),
    label,
    limit: Math.min(request.limit ?? 0, uint32Max),
    after: [...(request.after?.flat ?? [])],
    takesNeighbours: request.takesNeighbours === true,
  };
  return encode(envelope, { case: kind, value });
}

export function lookupRequestOf({
  anyOf,
  fromMs,
  toMs,
  limit,
  after,
  takesNeighbours,
}: LookupPart): LookupRequest {
  return {
    anyOf: anyOf.map(({ matchers }) => matchersOf(matchers)),
    fromMs: Number(fromMs),
    toMs: Number(toMs),
    limit,
    takesNeighbours,
    after: after.length === 0 ? undefined : Labels.fromSortedFlat(after),
  };
}

type PayloadInit = Parameters<typeof create<typeof ExecutePayloadSchema>>[1];
type PartInit = NonNullable<PayloadInit> extends { part?: infer P } ? NonNullable<P> : never;

function encode({ tableVersion, ...envelope }: Envelope, part: PartInit): Uint8Array {
  const message = create(ExecutePayloadSchema, { ...envelope, tableVersion: BigInt(tableVersion), part });
  return toBinary(ExecutePayloadSchema, message);
}

/** Throws on bytes that are no ExecutePayload. */
export function decodePayload(bytes: Uint8Array): ExecutePayload {
  return fromBinary(ExecutePayloadSchema, bytes);
}

export function encodePastChangesRequest(envelope: Envelope): Uint8Array {
  return encode(envelope, { case: 'pastChanges', value: {} });
}

export function encodePastChanges({ life, sequence, changes }: PastChangeList): Uint8Array {
  const list = create(PastChangeListSchema, {
    life: BigInt(life),
    sequence: BigInt(sequence),
    sequences: changes.map((change) => BigInt(change.sequence)),
    fromMs: changes.map(({ fromMs }) => BigInt(fromMs)),
  });
  return toBinary(PastChangeListSchema, list);
}

export function decodePastChanges(bytes: Uint8Array): PastChangeList {
  const { life, sequence, sequences, fromMs } = fromBinary(PastChangeListSchema, bytes);
  const changes = sequences.map((one, i) => ({ sequence: Number(one), fromMs: Number(fromMs[i]) }));
  return { life: Number(life), sequence: Number(sequence), changes };
}

/** Field 1 of `StringList`, length-delimited. */
const stringListTag = 0x0a;

/** A `StringList`, written directly: the protobuf library allocates for each of what may be 100,000 label values. */
export function* encodeStrings(values: readonly string[]): Steps<Uint8Array> {
  const writer = new ByteWriter();
  for (let i = 0; i < values.length; i++) {
    writer.u8(stringListTag);
    writer.text(values[i] as string);
    if (endsStep(i)) yield;
  }
  return writer.finish();
}

export function* decodeStrings(bytes: Uint8Array): Steps<string[]> {
  const values: string[] = [];
  for (const reader = new ByteReader(bytes); reader.remaining > 0;) {
    if (reader.u8() !== stringListTag) throw new ByteFormatError('a list of strings has an unknown field');
    if (endsStep(values.push(reader.text()))) yield;
  }
  return values;
}

/** Restricts an encoded ExecutePayload. Protobuf merges concatenated messages. */
export function withScope(payload: Uint8Array, scope: readonly (readonly Matcher[])[]): Uint8Array {
  const message = create(ExecutePayloadSchema, {
    scope: scope.map((one) => ({ matchers: matcherInits(one) })),
  });
  const suffix = toBinary(ExecutePayloadSchema, message);
  return concatBytes([payload, suffix]);
}

/** Adds the rules that the executor checks, in the same way as `withScope`. */
export function withAssumedRules(payload: Uint8Array, rules: readonly JobRule[]): Uint8Array {
  const assumedRules = rules.map(({ job, labels }) => ({ job, labels: [...labels] }));
  return concatBytes([
    payload,
    toBinary(ExecutePayloadSchema, create(ExecutePayloadSchema, { assumedRules })),
  ]);
}
