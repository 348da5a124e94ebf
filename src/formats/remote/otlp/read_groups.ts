/**
 * Reads the messages around the data points of a checked request. Fields may come in any order, so each function collects a
 * message's own fields in a part, and returns its children. A message is given by the offset of its length.
 */
import type { ProtoReader } from '../proto_reader.ts';
import { Temporality } from './model.ts';
import type { Part } from './part.ts';

// Tags: number * 8 + wire type.
const resourceTag = 0x0a;
const childTag = 0x12;
const dataTags: readonly number[] = [0x2a, 0x3a, 0x4a, 0x52, 0x5a];
const pointTag = 0x0a;
const temporalityTag = 0x10;
const monotonicTag = 0x18;

/** Moves the cursor into a message, and returns its end. */
export function enter(reader: ProtoReader, at: number): number {
  reader.seek(at);
  return reader.window(reader.length);
}

export function readRequest(reader: ProtoReader): number[] {
  const resources: number[] = [];
  for (const end = reader.length; reader.at < end;) {
    const tag = reader.tag(end);
    if (tag === resourceTag) resources.push(reader.at);
    reader.skip(tag, end);
  }
  return resources;
}

/** The scopes of a `ResourceMetrics`, or the metrics of a `ScopeMetrics`. */
export function readGroup(reader: ProtoReader, at: number, own: Part): number[] {
  const children: number[] = [];
  own.key.reset();
  for (const end = enter(reader, at); reader.at < end;) {
    const tag = reader.tag(end);
    if (tag === childTag) {
      children.push(reader.at);
      reader.skip(tag, end);
    } else own.takeField(reader, tag, end);
  }
  return children;
}

/** The points of a `Metric`. `own` becomes the same metric without them. */
export function readMetric(reader: ProtoReader, at: number, own: Part): number[] {
  const { key } = own;
  let data: MetricData | undefined;
  key.reset();
  for (const end = enter(reader, at); reader.at < end;) {
    const tag = reader.tag(end);
    if (dataTags.includes(tag)) {
      // In protobuf, a message that comes again is merged, and another member of a oneof replaces it.
      if (data?.tag !== tag)
        data = { tag, points: [], temporality: Temporality.Unspecified, isMonotonic: false };
      readData(reader, reader.window(end), data);
    } else own.takeField(reader, tag, end);
  }
  if (data === undefined) return [];
  key.u8(data.tag);
  key.u8(4);
  key.u8(temporalityTag);
  key.u8(data.temporality);
  key.u8(monotonicTag);
  key.u8(data.isMonotonic ? 1 : 0);
  return data.points;
}

interface MetricData {
  readonly tag: number;
  readonly points: number[];
  temporality: number;
  isMonotonic: boolean;
}

function readData(reader: ProtoReader, end: number, data: MetricData): void {
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag === temporalityTag) {
      reader.varint64(end);
      data.temporality = reader.low <= Temporality.Cumulative ? reader.low : Temporality.Unspecified;
    } else if (tag === monotonicTag) data.isMonotonic = reader.unsigned(end) !== 0;
    else {
      if (tag === pointTag) data.points.push(reader.at);
      reader.skip(tag, end);
    }
  }
}
