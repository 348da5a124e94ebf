/** The main database's entry for each WAL segment: its live keys, or nothing while it is being written. */
import { ByteFormatError, ByteWriter } from '../../../lib/base/index.ts';
import { entriesOf, type KeyOperation, type KeyRange, type StoreEngine } from '../engine.ts';
import { payloadOf } from '../wal/frame.ts';
import { storeKey } from '../wal/keys.ts';
import { framed } from '../wal/state.ts';
import { KeySpans } from './key_spans.ts';

export const segmentEntries: KeyRange = { from: storeKey('G'), to: storeKey('H') };
const keyBytes = 7;

export function entryKey(number: number): Uint8Array {
  return Uint8Array.of(...segmentEntries.from, number >>> 24, number >>> 16, number >>> 8, number);
}

export function entryPut(number: number, keys?: KeySpans): KeyOperation {
  return framed(entryKey(number), keys?.encode() ?? new ByteWriter());
}

/** By segment number. Undefined where the keys have to be read from the segment itself. */
export async function readEntries(main: StoreEngine): Promise<Map<number, KeySpans | undefined>> {
  const entries = new Map<number, KeySpans | undefined>();
  for await (const [key, value] of entriesOf(main, segmentEntries)) {
    if (key.length !== keyBytes) continue;
    const number = Buffer.from(key).readUInt32BE(segmentEntries.from.length);
    try {
      const payload = payloadOf(key, value);
      entries.set(number, payload.length === 0 ? undefined : KeySpans.decode(payload));
    } catch (error) {
      if (!(error instanceof ByteFormatError)) throw error;
    }
  }
  return entries;
}
