/** Records read back from the WAL while it is written, for a replica that lacks them. */
import { entriesOf, type StoreEngine } from '../engine.ts';
import { decodeFrame, frameVersion } from './frame.ts';
import { kindRange, parseRecordKey, recordKey, WalKeyKind } from './keys.ts';
import type { RecordGroups } from './record_groups.ts';

export interface RecordPage {
  /** In WAL order, in the format of docs/formats/wal-frame.md without their frames. */
  readonly records: readonly { readonly sequence: number; readonly payload: Uint8Array }[];
  /** The next page begins after this one. */
  readonly throughSequence: number;
  /** Some records up to there have left the WAL, because their samples were flushed or have expired. */
  readonly hasGaps: boolean;
}

/**
 * The records in a range of sequences, all of which are written, up to `bytesMax` but at least one. Undefined if one that
 * should be there cannot be read.
 */
export async function readRecordPage(
  { engine, shard, groups }: { engine: StoreEngine; shard: number; groups: RecordGroups },
  { from, through }: { readonly from: number; readonly through: number },
  bytesMax: number,
): Promise<RecordPage | undefined> {
  const first = groups.firstFrom(from);
  if (first === undefined || first.sequence > through)
    return { records: [], throughSequence: through, hasGaps: true };
  const records: RecordPage['records'][number][] = [];
  const isListedBefore = (sequence: number): boolean =>
    (groups.firstFrom(next)?.sequence ?? Infinity) < sequence;
  let [next, bytes, hasGaps] = [from, 0, false];
  const range = { from: recordKey(shard, first), to: kindRange(shard, WalKeyKind.Record).to };
  for await (const [key, value] of entriesOf(engine, range, { limit: through - first.sequence + 1 })) {
    const [sequence, frame] = [parseRecordKey(key)?.sequence ?? 0, decodeFrame(key, value)];
    if (sequence > through) break;
    if (sequence < next || !frame.ok || frame.version !== frameVersion) return undefined;
    if (sequence > next && isListedBefore(sequence)) return undefined;
    hasGaps ||= sequence > next;
    records.push({ sequence, payload: frame.payload });
    bytes += frame.payload.length;
    next = sequence + 1;
    if (bytes >= bytesMax) return { records, throughSequence: sequence, hasGaps };
  }
  if (isListedBefore(through + 1)) return undefined;
  return { records, throughSequence: through, hasGaps: hasGaps || next <= through };
}
