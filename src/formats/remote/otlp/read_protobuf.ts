/** Decodes an OTLP metrics request from protobuf. */
import { type DescField, type DescMessage, fromBinary, ScalarType } from '@bufbuild/protobuf';
import { MetricsRequestSchema } from '../../../../proto/gen/otlp/metrics_pb.ts';
import { errorText, Wire } from '../../../lib/base/index.ts';
import { ProtoReader } from '../proto_reader.ts';
import { resourcesOf } from './convert.ts';
import { malformed, messageDepthMax, type OtlpResource, PartCounter } from './model.ts';

/** Throws RemoteRequestError: `message_malformed`, `request_too_large`. */
export function readOtlpProtobuf(bytes: Uint8Array): OtlpResource[] {
  checkLimits(new ProtoReader(bytes));
  try {
    return resourcesOf(
      fromBinary(MetricsRequestSchema, bytes, { readUnknownFields: false, recursionLimit: messageDepthMax }),
    );
  } catch (error) {
    throw malformed(errorText(error));
  }
}

/** Two bytes can decode to an object, and protobuf-es has no limit on their number. Nor does it check wire types. */
function checkLimits(reader: ProtoReader): void {
  const parts = new PartCounter();
  const checkMessage = ({ fields }: DescMessage, end: number, depth: number): void => {
    if (depth > messageDepthMax) throw malformed('an attribute value is nested too deeply');
    parts.add();
    while (reader.at < end) {
      const tag = reader.tag(end);
      const field = fields.find(({ number }) => number === tag >> 3);
      if (field === undefined) reader.skip(tag, end);
      else checkField(field, tag, end, depth);
    }
  };
  const checkField = (field: DescField, tag: number, end: number, depth: number): void => {
    const type = wireType(field);
    if ((tag & 7) !== type) {
      const isPacked = field.fieldKind === 'list' && (tag & 7) === Wire.bytes;
      if (!isPacked) throw malformed(`wrong wireType = ${tag & 7} for field ${field.name}`);
      for (const listEnd = reader.window(end); reader.at < listEnd; parts.add()) reader.skip(type, listEnd);
    } else if (field.message === undefined) {
      if (field.fieldKind === 'list') parts.add();
      reader.skip(tag, end);
    } else checkMessage(field.message, reader.window(end), depth + 1);
  };
  checkMessage(MetricsRequestSchema, reader.length, 1);
}

function wireType({ message, scalar }: DescField): number {
  if (message !== undefined || scalar === ScalarType.STRING || scalar === ScalarType.BYTES) return Wire.bytes;
  const isFixed =
    scalar === ScalarType.DOUBLE || scalar === ScalarType.FIXED64 || scalar === ScalarType.SFIXED64;
  return isFixed ? Wire.fixed64 : Wire.varint;
}
