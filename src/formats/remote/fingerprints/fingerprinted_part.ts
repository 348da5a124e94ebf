/** Puts fingerprints in place of the labels of a remote write 1.0 part. */
import { ProtoReader } from '../proto_reader.ts';
import { ProtoWriter } from '../proto_writer.ts';
import { fingerprintedSeries, requestSeries, seriesLabel, skipLabels } from '../write_fields.ts';
import { type Fingerprinter, fingerprintBytes } from './fingerprinter.ts';

const keptBytesMax = 4 << 20;
/** Writing is synchronous, so all parts of a thread share it. */
let writer = new ProtoWriter();

/**
 * The part with fingerprints in place of labels, valid until the next call. The fields at the ascending positions `unchanged`
 * keep their labels. Throws RemoteRequestError: `message_malformed`.
 */
export function withFingerprints(
  part: Uint8Array,
  fingerprinter: Fingerprinter,
  unchanged: readonly number[] = [],
): Uint8Array {
  const reader = new ProtoReader(part);
  if (writer.length > keptBytesMax) writer = new ProtoWriter();
  writer.reset();
  for (let position = 0, next = 0, end = part.length; reader.at < end; position++) {
    const start = reader.at;
    const isUnchanged = next < unchanged.length && unchanged[next] === position;
    if (isUnchanged) next++;
    const tag = reader.tag(end);
    if (tag !== requestSeries || isUnchanged) reader.skip(tag, end);
    else if (writeSeries(reader, reader.window(end), fingerprinter)) continue;
    writer.copyFrom(reader.view, start, reader.at);
  }
  return writer.written;
}

/** Reads the series at the cursor. Writes nothing and returns false if a label follows another field. */
function writeSeries(reader: ProtoReader, end: number, fingerprinter: Fingerprinter): boolean {
  const start = reader.at;
  let labelsEnd = usualSamplesStart(reader.view, start, end);
  if (labelsEnd === end) labelsEnd = readLabelsEnd(reader, end);
  reader.seek(end);
  if (labelsEnd < 0) return false;
  fingerprinter.take(reader.view, start, labelsEnd);
  writer.varint(fingerprintedSeries);
  writer.varint(fingerprintBytes + end - labelsEnd);
  writer.copyFrom(fingerprinter.result, 0, fingerprintBytes);
  writer.copyFrom(reader.view, labelsEnd, end);
  return true;
}

/**
 * Looks for samples from the end, which saves reading the labels. A wrong guess only costs a miss: the owner knows no fingerprint
 * but those of whole label sets.
 */
function usualSamplesStart(view: DataView, start: number, end: number): number {
  let at = end;
  // A sample ends with the tag of its timestamp and six bytes. Before them it has a value, unless that is 0.
  while (at - 18 > start && (view.getInt32(at - 7, true) & 0x808080ff) === (0x80808010 | 0)) {
    if ((view.getInt32(at - 18, true) & 0xffffff) === 0x091012) at -= 18;
    else if (view.getUint16(at - 9, true) === 0x0712) at -= 9;
    else return end;
  }
  return at;
}

/** -1 if a label follows another field. */
function readLabelsEnd(reader: ProtoReader, end: number): number {
  skipLabels(reader, end);
  const labelsEnd = reader.at;
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag === seriesLabel) return -1;
    reader.skip(tag, end);
  }
  return labelsEnd;
}
