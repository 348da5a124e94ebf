/** Records read back from the WAL while it is written, as a replica gets them that has missed some. */
import { entriesOf, type StoreEngine } from '../engine.ts';
import { decodeFrame, frameVersion } from './frame.ts';
import { kindRange, parseRecordKey, type RecordPosition, recordKey, WalKeyKind } from './keys.ts';
import { RecordKind } from './record.ts';

export interface RecordPage {
  /** Sample records in WAL order, in the format of docs/formats/wal-frame.md without their frames. */
  readonly records: readonly Uint8Array[];
  /** Sequence of the last one, where the next page begins. */
  readonly throughSequence: number;
}

/**
 * The records from `first` to `throughSequence`, limited to `bytesMax` but at least one. Undefined if one of them is
 * gone, unreadable or a deletion: a replica that missed it needs more than sample records.
 */
export async function readRecordPage(
  engine: StoreEngine,
  shard: number,
  first: RecordPosition,
  throughSequence: number,
  bytesMax: number,
): Promise<RecordPage | undefined> {
  const records: Uint8Array[] = [];
  let bytes = 0;
  let next = first.sequence;
  const range = { from: recordKey(shard, first), to: kindRange(shard, WalKeyKind.Record).to };
  for await (const [key, value] of entriesOf(engine, range, { limit: throughSequence - next + 1 })) {
    const frame = decodeFrame(key, value);
    if (parseRecordKey(key)?.sequence !== next || !frame.ok || frame.version !== frameVersion)
      return undefined;
    if (frame.payload[0] !== RecordKind.Samples) return undefined;
    records.push(frame.payload);
    bytes += frame.payload.length;
    next++;
    if (bytes >= bytesMax) return { records, throughSequence: next - 1 };
  }
  return next > throughSequence ? { records, throughSequence } : undefined;
}
