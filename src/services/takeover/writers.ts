/** Keeps the writers of Prometheus' series in Raft, because a check reads their samples long after they have gone. */
import { inBatches, putJson, readJson } from '../../alerts/state/index.ts';
import type { Consensus } from '../../cluster/index.ts';
import { xxHash64 } from '../../lib/model/index.ts';
import type { Writer } from './thread/origins.ts';

/** A change rewrites one of these entries. Each keeps at most `goneMax` writers that have gone. */
const keys = Array.from({ length: 64 }, (_, i) => `takeover/${i}`);
const goneMax = 250;
/** Targets that differ only in other labels than `job` and `instance` are one writer, which keeps this many of their label sets. */
const labelIdsMax = 256;
const lifetimeMs = 30 * 86_400_000;
type Raft = Pick<Consensus, 'keyed' | 'propose'>;

const writersAt = (raft: Raft, key: string): Writer[] =>
  [raft.keyed('rule').get(key) ?? []].flat().flatMap(readJson<Writer[]>);
export const knownWriters = (raft: Raft): Writer[] => keys.flatMap((key) => writersAt(raft, key));

/** Adds `listed` to `known`, and notes that the others have gone. */
function mergedWriters(known: readonly Writer[], listed: readonly Writer[], nowMs: number): Writer[] {
  const all = new Map<string, Writer>(known.map((one) => [one.id, { goneMs: nowMs, ...one }]));
  for (const one of listed) {
    const { goneMs: _, ...before } = all.get(one.id) ?? one;
    const jobs = one.jobs && [...new Set([...(before.jobs ?? []), ...one.jobs])];
    const labelIds =
      one.labelIds && [...new Set([...(before.labelIds ?? []), ...one.labelIds])].slice(-labelIdsMax);
    all.set(one.id, {
      ...before,
      ...one,
      jobs: jobs ?? before.jobs,
      labelIds: labelIds ?? before.labelIds,
      ...(before.isRead && { isRead: true }),
    });
  }
  const gone = [...all.values()].flatMap(({ goneMs }) => goneMs ?? []).sort((a, b) => b - a);
  return [...all.values()].filter(({ goneMs = Infinity }) => goneMs >= (gone[goneMax] ?? 0));
}

export async function noteWriters(raft: Raft, listed: readonly Writer[], nowMs: number): Promise<void> {
  const byKey = Map.groupBy(listed, ({ id }) => keys[Number(xxHash64([id]) % BigInt(keys.length))]);
  const updates = keys.flatMap((key) => {
    const known = writersAt(raft, key);
    const merged = mergedWriters(known, byKey.get(key) ?? [], nowMs);
    const isFresh = (raft.keyed('rule').get(key)?.expiresAtMs ?? Infinity) > nowMs + lifetimeMs / 2;
    return isFresh && JSON.stringify(merged) === JSON.stringify(known)
      ? []
      : putJson('rule', key, merged, nowMs + lifetimeMs);
  });
  for (const batch of inBatches(updates)) await raft.propose({ kind: 'updateEntries', updates: batch });
}
