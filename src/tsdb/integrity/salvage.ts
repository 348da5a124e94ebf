/** Copies every readable key of a damaged store to a new one. */
import { isCorruption } from '../../disk/index.ts';
import type { KeyOperation, OpenEngine, StoreEngine } from '../engine.ts';
import { shardsFrom } from '../log/keys.ts';
import { behind } from '../window/keys.ts';

/** The new store is empty when the damaged one cannot be opened at all. */
export async function copyReadable(from: string, to: string, openEngine: OpenEngine): Promise<void> {
  const target = await openEngine(to);
  let source: StoreEngine | undefined;
  try {
    source = await openEngine(from);
    await copyKeys(source, target);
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
  let isNearDamage = false;
  while (Buffer.compare(from, to) < 0) {
    const start = from;
    try {
      for await (const rows of source.blocks({ from, to }, isNearDamage ? { limit: 1 } : {})) {
        await target.write(
          rows.map(([key, value]): KeyOperation => ({ type: 'put', key, value })),
          false,
        );
        from = behind(rows.at(-1)?.[0] ?? from);
      }
      if (from === start) break;
    } catch (error) {
      if (!isCorruption(error)) throw error;
      if (isNearDamage) from = nextKind(from);
      isNearDamage = !isNearDamage;
    }
  }
  // Syncs everything before it.
  await target.write([{ type: 'del', key: to }], true);
}

/** The first key of the next kind, or of the next shard. Kinds are capital letters. */
function nextKind([high = 0, low = 0, kind = 0]: Uint8Array): Uint8Array {
  if (kind < 0x5a) return Uint8Array.of(high, low, Math.max(kind + 1, 0x41));
  return shardsFrom(((high << 8) | low) + 1).from;
}
