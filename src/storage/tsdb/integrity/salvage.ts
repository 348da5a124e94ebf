/** Copies every readable key of a damaged store to a new one. */

import { isCorruption } from '../../../lib/disk/index.ts';
import { behind, KeyKind } from '../block/format/keys.ts';
import type { Entry, KeyOperation, OpenEngine, StoreEngine } from '../engine.ts';
import { segmentEntries } from '../segments/segment_entries.ts';
import { shardMax, shardOfKey, shardsFrom, WalKeyKind } from '../wal/keys.ts';

const kinds = [...Object.values(WalKeyKind), ...Object.values(KeyKind)].sort((a, b) => a - b);
/** After this many failed reads in a row, the steps over the damage double. */
const failuresPerDoubling = 64;

const putOf = ([key, value]: Entry): KeyOperation => ({ type: 'put', key, value });

/** The new store is empty when the damaged one cannot be opened at all. */
export async function copyReadable(from: string, to: string, openEngine: OpenEngine): Promise<void> {
  const target = await openEngine(to);
  let source: StoreEngine | undefined;
  try {
    source = await openEngine(from);
    await copyKeys(source, target);
    for await (const rows of source.blocks(segmentEntries)) await target.write(rows.map(putOf), true);
  } catch (error) {
    if (!isCorruption(error)) throw error;
  } finally {
    await source?.close();
    await target.close();
  }
}

async function copyKeys(source: StoreEngine, target: StoreEngine): Promise<void> {
  let { from, to } = shardsFrom(0);
  // A failed read discards the rows that were read with it, so the keys next to the damage are read one at a time.
  let failures = 0;
  let isNearDamage = false;
  while (Buffer.compare(from, to) < 0) {
    const start = from;
    try {
      for await (const rows of source.blocks({ from, to }, isNearDamage ? { limit: 1 } : {})) {
        await target.write(rows.map(putOf), false);
        from = behind(rows.at(-1)?.[0] ?? from);
        failures = 0;
      }
      if (from === start) break;
    } catch (error) {
      if (!isCorruption(error)) throw error;
      if (isNearDamage) from = skipped(from, ++failures);
      isNearDamage = !isNearDamage;
    }
  }
  // Syncs everything before it.
  await target.write([{ type: 'del', key: to }], true);
}

/** Where reading continues after damage: at the next kind of key, or at a later shard. */
function skipped(key: Uint8Array, failures: number): Uint8Array {
  const kind = kinds.find((one) => one > (key[2] ?? 0));
  if (kind !== undefined) return Uint8Array.of(...key.subarray(0, 2), kind);
  const step = 2 ** Math.floor(failures / failuresPerDoubling);
  return shardsFrom(Math.min(shardOfKey(key) + step, shardMax + 1)).from;
}
