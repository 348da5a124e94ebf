/** Cuts a remote write 1.0 request. Of most series it only finds `job` and `instance`. */
import { knownFields } from '../known_fields.ts';
import { ProtoReader } from '../proto_reader.ts';
import { requestMetadata, requestSeries, seriesLabel } from '../write_fields.ts';
import { ownPart, type PartChoice, PartRanges, type Parts } from './parts.ts';
import { SentLabels } from './sent_labels.ts';

/** A label's tag and length, and those of its name, and the name. */
const labelBytesMin = 5;

/** Throws RemoteRequestError: `message_malformed`. */
export function cutWrite(request: Uint8Array, choice: PartChoice): Parts {
  const reader = new ProtoReader(request);
  const labels = new SentLabels(reader.view);
  const ranges = new PartRanges();
  for (const end = reader.length; reader.at < end; ) {
    const start = reader.at;
    const tag = reader.tag(end);
    let part = ownPart;
    if (tag === requestSeries) part = partOf(reader, reader.window(end), labels, choice);
    else if (tag === requestMetadata) reader.skip(tag, end);
    else reader.skipUnknown(tag, end, knownFields.writeRequest);
    ranges.add(part, start, reader.at);
  }
  return ranges.finish(request);
}

/**
 * Reads the series at the cursor, whose decoder checks it. Labels in an unusual encoding are misread or missed. Such a series may go
 * to a wrong worker, which passes it on.
 */
function partOf(reader: ProtoReader, end: number, labels: SentLabels, choice: PartChoice): number {
  const { bytes } = reader;
  let { at } = reader;
  let needsTarget = true;
  reader.seek(end);
  labels.clear();
  while (at + labelBytesMin <= end && bytes[at] === seriesLabel) {
    const low = bytes[at + 1] as number;
    const nameStart = at + 4 + (low >> 7);
    at = nameStart - 2 + (low < 0x80 ? low : (low & 0x7f) + ((bytes[at + 2] as number) << 7));
    const nameEnd = nameStart + (bytes[nameStart - 1] as number);
    if (nameEnd + 2 >= at || at > end) continue;
    const isOfTarget = labels.add(
      nameStart,
      nameEnd,
      nameEnd + 2 + ((bytes[nameEnd + 1] as number) >> 7),
      at,
    );
    if (!isOfTarget || !needsTarget || !labels.hasTarget) continue;
    const part = choice.ofTarget(labels.job, labels.instance);
    if (part !== undefined) return part;
    needsTarget = false;
  }
  return (needsTarget ? choice.ofTarget(labels.job, labels.instance) : undefined) ?? choice.ofSeries(labels);
}
