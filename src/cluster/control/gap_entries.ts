/**
 * The known gaps as Raft entries. An entry never changes: it is replaced by others under new keys. So changes that
 * were computed from the same list can be applied in any order, and together still cover every gap.
 */
import { gapId, type KnownGap } from '../../lib/model/index.ts';
import type { ControlCommand, EntryUpdate, KeyedEntry } from './commands.ts';

const prefix = 'gap/';

const decoded = new WeakMap<KeyedEntry, KnownGap>();

/** The gaps among the entries of the `feature` space, oldest first. */
export function gapsIn(entries: Iterable<KeyedEntry>): KnownGap[] {
  const gaps: KnownGap[] = [];
  for (const entry of entries) {
    if (!entry.key.startsWith(prefix)) continue;
    const gap: KnownGap = decoded.get(entry) ?? JSON.parse(new TextDecoder().decode(entry.payload));
    decoded.set(entry, gap);
    gaps.push(gap);
  }
  return gaps.sort((a, b) => a.toMs - b.toMs);
}

/** The command that applies `change` to the gaps among these entries. Undefined if it changes nothing. */
export function changeGaps(
  entries: Iterable<KeyedEntry>,
  change: (gaps: readonly KnownGap[]) => readonly KnownGap[],
): Extract<ControlCommand, { kind: 'updateEntries' }> | undefined {
  const byKey = (gaps: readonly KnownGap[]): Map<string, KnownGap> =>
    new Map(gaps.map((gap) => [prefix + gapId(gap), gap]));
  const known = gapsIn(entries);
  const [before, after] = [byKey(known), byKey(change(known))];
  const updates: EntryUpdate[] = [];
  for (const key of before.keys()) if (!after.has(key)) updates.push({ space: 'feature', remove: key });
  for (const [key, gap] of after) {
    if (before.has(key)) continue;
    const payload = new TextEncoder().encode(JSON.stringify(gap));
    updates.push({ space: 'feature', put: { key, payload, expiresAtMs: Number.MAX_SAFE_INTEGER } });
  }
  return updates.length === 0 ? undefined : { kind: 'updateEntries', updates };
}
