/** Attribute values as the collector's `AsString` renders them: scalars as they are, lists and maps as JSON, bytes as base64. */
import type { AnyValue } from '../../../../proto/gen/otlp/metrics_pb.ts';

export function valueText(given: AnyValue | undefined): string {
  if (given === undefined) return '';
  const { case: kind, value } = given.value;
  switch (kind) {
    case 'doubleValue':
      return doubleText(value);
    case 'bytesValue':
      return Buffer.from(value).toString('base64');
    case 'arrayValue':
      return `[${value.values.map(jsonText).join(',')}]`;
    case 'kvlistValue': {
      // A later field of the same name wins, and names are sorted.
      const fields = new Map(value.values.map((field) => [field.key, field.value]));
      const texts = [...fields.keys()].sort().map((key) => `${jsonString(key)}:${jsonText(fields.get(key))}`);
      return `{${texts.join(',')}}`;
    }
    default:
      return String(value ?? '');
  }
}

function jsonText(given: AnyValue | undefined): string {
  const kind = given?.value.case;
  if (kind === undefined) return 'null';
  return kind === 'stringValue' || kind === 'bytesValue' ? jsonString(valueText(given)) : valueText(given);
}

const doubleText = (value: number): string => (Object.is(value, -0) ? '-0' : String(value));

/** Go also escapes the line and paragraph separators. */
function jsonString(text: string): string {
  return JSON.stringify(text).replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029');
}
