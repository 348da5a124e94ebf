/** The size of a silence in Alertmanager's protobuf encoding, so that an existing size limit keeps its meaning. */

interface SizedSilence {
  readonly id: string;
  readonly createdBy: string;
  readonly comment: string;
  readonly matchers: readonly { name: string; value: string; isEqual: boolean; isRegex: boolean }[];
  readonly annotations?: Readonly<Record<string, string>>;
}

/** Seconds and nanoseconds with their tags; within a few bytes for any time. */
const timestampBytes = 14;

const sum = (sizes: readonly number[]): number => sizes.reduce((total, size) => total + size, 0);
const nested = (bytes: number): number => 1 + Math.ceil(bytes.toString(2).length / 7) + bytes;
const text = (value: string): number => (value === '' ? 0 : nested(Buffer.byteLength(value)));

export function silenceSizeBytes({
  id,
  createdBy,
  comment,
  matchers,
  annotations = {},
}: SizedSilence): number {
  const matcherSizes = matchers.map(({ name, value, isEqual, isRegex }) =>
    nested(text(name) + text(value) + (isEqual && !isRegex ? 0 : 2)),
  );
  const annotationSizes = Object.entries(annotations).map(([name, value]) =>
    nested(text(name) + text(value)),
  );
  const fields = [text(id), text(createdBy), text(comment), nested(sum(matcherSizes)), ...annotationSizes];
  return nested(sum(fields) + 3 * timestampBytes) + timestampBytes;
}
