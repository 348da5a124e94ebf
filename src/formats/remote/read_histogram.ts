/**
 * `prometheus.Histogram` of a remote write request as the model's histogram: integer counts come as differences, float
 * counts as they are, custom bounds beside the schema -53. What contradicts itself is refused by the model's rules, and
 * a reserved schema that is finer than those supported is read at the finest supported one, as Prometheus does.
 */

import {
  CounterResetHint,
  CountList,
  FloatHistogram,
  HistogramError,
  type Span,
  soundHistogram,
  staleNaNWords,
} from '../../lib/model/index.ts';
import { histogramTags, readSpan } from './histogram_fields.ts';
import { knownFields } from './known_fields.ts';
import type { ProtoReader } from './proto_reader.ts';

/** Limit of the buckets of one sign, of spans and of custom bounds; far above what any client library produces. */
const bucketsMax = 65_536;
const [staleLow, staleHigh] = staleNaNWords;
const varintType = 0;
const fixedType = 1;
const packedType = 2;

const hints: readonly CounterResetHint[] = [
  CounterResetHint.Unknown,
  CounterResetHint.Reset,
  CounterResetHint.NotReset,
  CounterResetHint.Gauge,
];

export interface ReadHistogram {
  /** May exceed the safe integer range. */
  readonly timestampMs: number;
  /** Its counts and bounds are valid until the next histogram is read. Throws HistogramError. */
  build(): FloatHistogram;
}

const lists = {
  negativeDeltas: new CountList(),
  negativeCounts: new CountList(),
  positiveDeltas: new CountList(),
  positiveCounts: new CountList(),
  customValues: new CountList(),
} as const;
const allLists = Object.values(lists);

/** What was read so far, besides `lists`. */
class Draft implements ReadHistogram {
  count = 0;
  isFloat = false;
  sum = 0;
  isStale = false;
  schema = 0;
  zeroThreshold = 0;
  zeroCount = 0;
  hint = 0;
  timestampMs = 0;
  isTooLarge = false;
  readonly negativeSpans: Span[] = [];
  readonly positiveSpans: Span[] = [];

  push(list: Span[], item: Span): void {
    if (list.length < bucketsMax) list.push(item);
    else this.isTooLarge = true;
  }

  build(): FloatHistogram {
    if (this.isStale) return FloatHistogram.stale;
    if (this.isTooLarge) {
      throw new HistogramError(
        'histogram_size',
        `the histogram has more than ${bucketsMax} buckets or spans`,
      );
    }
    const { isFloat } = this;
    return soundHistogram({
      schema: this.schema,
      count: this.count,
      sum: this.sum,
      zeroThreshold: this.zeroThreshold,
      zeroCount: this.zeroCount,
      positiveSpans: this.positiveSpans,
      positiveBuckets: (isFloat ? lists.positiveCounts : lists.positiveDeltas).view(),
      negativeSpans: this.negativeSpans,
      negativeBuckets: (isFloat ? lists.negativeCounts : lists.negativeDeltas).view(),
      customValues: lists.customValues.view(),
      counterResetHint: hints[this.hint] ?? CounterResetHint.Unknown,
      isInteger: !isFloat,
    });
  }
}

/** Throws RemoteRequestError: `message_malformed`. */
export function readRemoteHistogram(reader: ProtoReader, end: number): ReadHistogram {
  const draft = new Draft();
  for (const list of allLists) list.length = 0;
  while (reader.at < end) readField(reader, end, draft);
  return draft;
}

function readField(reader: ProtoReader, end: number, draft: Draft): void {
  const tag = reader.tag(end);
  switch (tag) {
    case histogramTags.countInt:
    case histogramTags.countFloat:
      draft.isFloat = tag === histogramTags.countFloat;
      draft.count = draft.isFloat ? reader.float(end) : reader.unsigned(end);
      break;
    case histogramTags.sum:
      draft.sum = reader.float(end);
      draft.isStale = reader.low === staleLow && reader.high === staleHigh;
      break;
    case histogramTags.schema:
      draft.schema = reader.signed(end);
      break;
    case histogramTags.zeroThreshold:
      draft.zeroThreshold = reader.float(end);
      break;
    case histogramTags.zeroCountInt:
      draft.zeroCount = reader.unsigned(end);
      break;
    case histogramTags.zeroCountFloat:
      draft.zeroCount = reader.float(end);
      break;
    case histogramTags.negativeSpans:
      draft.push(draft.negativeSpans, readSpan(reader, reader.window(end)));
      break;
    case histogramTags.positiveSpans:
      draft.push(draft.positiveSpans, readSpan(reader, reader.window(end)));
      break;
    case histogramTags.resetHint:
      draft.hint = reader.unsigned(end);
      break;
    case histogramTags.timestamp:
      draft.timestampMs = reader.integer(end);
      break;
    default:
      readList(reader, tag, end, draft);
  }
}

/** Lists may be packed or not. */
function readList(reader: ProtoReader, tag: number, end: number, draft: Draft): void {
  const type = tag & 7;
  const list = listOf(tag - type + packedType);
  const isFloat = list !== lists.negativeDeltas && list !== lists.positiveDeltas;
  const single = isFloat ? fixedType : varintType;
  if (list === undefined || (type !== packedType && type !== single)) {
    reader.skipUnknown(tag, end, knownFields.histogram);
    return;
  }
  const listEnd = type === packedType ? reader.window(end) : reader.at + 1;
  const within = type === packedType ? listEnd : end;
  while (reader.at < listEnd) {
    if (isFloat) list.readFloats(reader, listEnd, within, bucketsMax);
    else list.readDeltas(reader, listEnd, within, bucketsMax);
    if (list.length <= bucketsMax) continue;
    draft.isTooLarge = true;
    list.length = 0;
  }
}

function listOf(tag: number): CountList | undefined {
  switch (tag) {
    case histogramTags.negativeDeltas:
      return lists.negativeDeltas;
    case histogramTags.positiveDeltas:
      return lists.positiveDeltas;
    case histogramTags.negativeCounts:
      return lists.negativeCounts;
    case histogramTags.positiveCounts:
      return lists.positiveCounts;
    case histogramTags.customValues:
      return lists.customValues;
    default:
      return undefined;
  }
}
