/** The fields of a remote write 1.0 request that both the entry and the owner read. A tag is number * 8 + wire type. */
import type { ProtoReader } from './proto_reader.ts';

export const requestSeries = 0x0a;
export const requestMetadata = 0x1a;
export const seriesLabel = 0x0a;
/** The tag of a field that only Torchring's parts have: a fingerprint, then the other fields of the series. */
export const fingerprintedSeries = 0x7a;

/** Moves the cursor past the label fields at the start of a series. */
export function skipLabels(reader: ProtoReader, end: number): void {
  const { bytes } = reader;
  while (reader.at < end && bytes[reader.at] === seriesLabel) {
    reader.at++;
    reader.seek(reader.window(end));
  }
}
