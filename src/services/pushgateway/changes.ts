/** Turns a request into updates of the replicated entries. */
import type { EntryUpdate } from '../../cluster/index.ts';
import { InconsistentPush, PushError } from './errors.ts';
import { decodeGroup, encodeGroup, type Group, keyOf } from './group.ts';
import type { GroupIndex, PushLimits } from './group_index.ts';
import type { Steps } from './steps.ts';

interface Push {
  /** `fail` only records that an inconsistent push was refused. */
  readonly kind: 'replace' | 'merge' | 'fail';
  /** An encoded group in base64. The leader sets its times. */
  readonly group: string;
  /** 0 means no expiry. */
  readonly ttlMs: number;
  readonly limits: PushLimits;
  /** As in the group, for the leader's queue. */
  readonly holder?: string | undefined;
}

/** Adds a group from a backup with its old times, unless the group exists. */
interface Restore extends Pick<Push, 'group' | 'limits'> {
  readonly kind: 'restore';
  readonly expiresAtMs: number;
}

export type Change =
  Push | Restore | { readonly kind: 'delete'; readonly key: string } | { readonly kind: 'wipe' };

export interface Decision {
  readonly updates: readonly EntryUpdate[];
  readonly refusal?: PushError;
  /** The storage IDs of the removed groups. */
  readonly removed?: readonly string[];
}

export const neverMs: number = Number.MAX_SAFE_INTEGER;

export function* removeGroups(index: GroupIndex, keys: readonly string[]): Steps<Decision> {
  const removed: string[] = [];
  for (const key of keys) {
    const id = index.remove(key);
    if (id !== undefined) removed.push(id);
    yield;
  }
  return { removed, updates: keys.map((key) => ({ space: 'push', remove: key })) };
}

/** Applies the change to the index, so that the next one is checked against it. */
export function* decide(index: GroupIndex, change: Change, nowMs: number): Steps<Decision> {
  if (change.kind === 'wipe') return yield* removeGroups(index, index.keysExpiredAt(neverMs));
  if (change.kind === 'delete') return yield* removeGroups(index, [change.key]);
  try {
    if (change.kind === 'restore') return { updates: yield* restore(index, change, nowMs) };
    return { updates: [yield* put(index, change, nowMs)] };
  } catch (refusal) {
    if (!(refusal instanceof PushError)) throw refusal;
    const isPush = change.kind === 'replace' || change.kind === 'merge';
    if (!isPush || !(refusal instanceof InconsistentPush)) return { updates: [], refusal };
    return { ...(yield* decide(index, { ...change, kind: 'fail' }, nowMs)), refusal };
  }
}

function* restore(index: GroupIndex, change: Restore, nowMs: number): Steps<EntryUpdate[]> {
  const payload = new Uint8Array(Buffer.from(change.group, 'base64'));
  const group = decodeGroup(payload);
  const entry = { key: keyOf(group.labels), payload, expiresAtMs: change.expiresAtMs };
  if ((index.get(entry.key)?.expiresAtMs ?? 0) > nowMs) return [];
  yield* index.put(entry, group, change.limits);
  return [{ space: 'push', put: entry }];
}

function* put(index: GroupIndex, push: Push, nowMs: number): Steps<EntryUpdate> {
  const pushed = decodeGroup(Buffer.from(push.group, 'base64'));
  yield;
  const key = keyOf(pushed.labels);
  const stored = index.get(key);
  const live = stored !== undefined && stored.expiresAtMs > nowMs ? stored : undefined;
  const old = live === undefined ? { ...pushed, families: [] } : decodeGroup(live.payload);
  yield;
  const group = updated(old, pushed, push.kind, nowMs);
  const renewedMs = push.ttlMs === 0 ? neverMs : nowMs + push.ttlMs;
  const expiresAtMs = push.kind === 'fail' && live !== undefined ? live.expiresAtMs : renewedMs;
  // The copy keeps a small group from retaining a whole block of Buffer's pool.
  const entry = { key, payload: new Uint8Array(encodeGroup(group)), expiresAtMs };
  yield* index.put(entry, group, push.limits);
  return { space: 'push', put: entry };
}

/** Alerts compare the two times, so they keep their order within a millisecond and across leaders' clocks. */
function updated(old: Group, pushed: Group, kind: Push['kind'], nowMs: number): Group {
  if (kind === 'fail') return { ...old, failedMs: Math.max(nowMs, old.pushedMs + 1) };
  const pushedMs = Math.max(nowMs, old.failedMs + 1);
  const names = new Set(pushed.families.map(({ name }) => name));
  const kept = kind === 'merge' ? old.families.filter(({ name }) => !names.has(name)) : [];
  const added = pushed.families.filter(({ metrics }) => metrics.length > 0);
  return {
    ...old,
    holder: pushed.holder,
    pushedMs,
    families: [...kept, ...added.map((family) => ({ ...family, pushedMs }))],
  };
}
