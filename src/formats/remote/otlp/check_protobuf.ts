/**
 * Checks a whole OTLP request against the schema without decoding it. What reads it afterwards may skip any part, so whether
 * a request is valid never depends on what is cached.
 */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { MetricsRequestSchema } from '../../../../proto/gen/otlp/metrics_pb.ts';
import { Wire } from '../../../lib/base/index.ts';
import { ProtoReader } from '../proto_reader.ts';
import { malformed, messageDepthMax, PartCounter } from './model.ts';

interface Field {
  readonly name: string;
  readonly wireType: number;
  readonly isList: boolean;
  readonly isText: boolean;
  readonly message: Fields | undefined;
}

/** By field number. */
type Fields = (Field | undefined)[];

const requestFields = fieldsOf(MetricsRequestSchema, new Map());

/** Throws RemoteRequestError: `message_malformed`, `request_too_large`. */
export function checkOtlpProtobuf(bytes: Uint8Array): void {
  checkMessage(new ProtoReader(bytes), bytes.length, requestFields, 1, new PartCounter());
}

function checkMessage(
  reader: ProtoReader,
  end: number,
  fields: Fields,
  depth: number,
  parts: PartCounter,
): void {
  if (depth > messageDepthMax) throw malformed('an attribute value is nested too deeply');
  parts.add();
  while (reader.at < end) {
    const tag = reader.tag(end);
    const field = fields[tag >> 3];
    if (field === undefined) reader.skip(tag, end);
    else if ((tag & 7) !== field.wireType) checkPacked(reader, end, field, tag & 7, parts);
    else if (field.message !== undefined)
      checkMessage(reader, reader.window(end), field.message, depth + 1, parts);
    else if (field.isText) checkText(reader, reader.window(end), field);
    else {
      if (field.isList) parts.add();
      reader.skip(tag, end);
    }
  }
}

function checkPacked(
  reader: ProtoReader,
  end: number,
  field: Field,
  wireType: number,
  parts: PartCounter,
): void {
  if (!field.isList || wireType !== Wire.bytes)
    throw malformed(`wrong wireType = ${wireType} for field ${field.name}`);
  for (const listEnd = reader.window(end); reader.at < listEnd; parts.add())
    reader.skip(field.wireType, listEnd);
}

function checkText(reader: ProtoReader, end: number, { name }: Field): void {
  const { view } = reader;
  let { at } = reader;
  let bits = 0;
  for (; at + 4 <= end; at += 4) bits |= view.getInt32(at, true);
  for (; at < end; at++) bits |= view.getUint8(at);
  const isAscii = (bits & 0x80808080) === 0;
  if (!isAscii && reader.text(end) === undefined) throw malformed(`field ${name} is not valid UTF-8`);
  reader.seek(end);
}

function fieldsOf(message: DescMessage, known: Map<DescMessage, Fields>): Fields {
  const fields: Fields = [];
  known.set(message, fields);
  for (const field of message.fields) {
    fields[field.number] = {
      name: field.name,
      wireType: wireTypeOf(field),
      isList: field.fieldKind === 'list',
      isText: field.scalar === ScalarType.STRING,
      message: field.message && (known.get(field.message) ?? fieldsOf(field.message, known)),
    };
  }
  return fields;
}

function wireTypeOf({ message, scalar }: DescField): number {
  if (message !== undefined || scalar === ScalarType.STRING || scalar === ScalarType.BYTES) return Wire.bytes;
  const isFixed =
    scalar === ScalarType.DOUBLE || scalar === ScalarType.FIXED64 || scalar === ScalarType.SFIXED64;
  return isFixed ? Wire.fixed64 : Wire.varint;
}
