/** Cuts a remote write 1.0 request. */
import { knownFields } from '../known_fields.ts';
import { ProtoReader } from '../proto_reader.ts';
import { ownPart, type PartChoice, PartRanges, type Parts } from './parts.ts';
import { SentLabels } from './sent_labels.ts';

// Tags: number * 8 + wire type.
const requestSeries = 0x0a;
const requestMetadata = 0x1a;
const seriesLabel = 0x0a;
const labelName = 0x0a;
const labelValue = 0x12;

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

/** Reads the series at the cursor. */
function partOf(reader: ProtoReader, end: number, labels: SentLabels, choice: PartChoice): number {
  const { bytes } = reader;
  labels.clear();
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag !== seriesLabel) {
      reader.skip(tag, end);
      continue;
    }
    const labelEnd = reader.window(end);
    const nameStart = reader.at + 2;
    reader.seek(labelEnd);
    if (nameStart >= labelEnd) continue;
    // This misreads a label whose name comes last or has over 127 bytes, or whose value has over 16 KiB. Such a series may go to
    // a wrong worker, which passes it on.
    const nameEnd = nameStart + (bytes[nameStart - 1] as number);
    if (nameEnd + 2 >= labelEnd || bytes[nameStart - 2] !== labelName || bytes[nameEnd] !== labelValue)
      continue;
    labels.add(nameStart, nameEnd, nameEnd + 2 + ((bytes[nameEnd + 1] as number) >> 7), labelEnd);
  }
  return choice.ofTarget(labels.job, labels.instance) ?? choice.ofSeries(labels);
}
