/** How the replicated alerting entries are encoded, and how full their spaces are. */

import {
  type Consensus,
  type EntrySpace,
  type EntryUpdate,
  type KeyedEntry,
  spaceLimits,
} from '../../cluster/index.ts';
import type { Problem } from '../../lib/base/index.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export const neverMs: number = Number.MAX_SAFE_INTEGER;

export function putJson(space: EntrySpace, key: string, value: unknown, expiresAtMs: number): EntryUpdate {
  return {
    space,
    put: { key, payload: encoder.encode(JSON.stringify(value)), expiresAtMs: Math.floor(expiresAtMs) },
  };
}

export function readJson<T>({ payload }: KeyedEntry): T {
  return JSON.parse(decoder.decode(payload)) as T;
}

/** Warns before entries are evicted. */
export function capacityProblems(raft: Consensus): Problem[] {
  return (['alert', 'rule'] as const).flatMap((space): Problem[] => {
    let bytes = 0;
    for (const { key, payload } of raft.keyed(space).entries()) bytes += key.length + payload.length;
    const percent = Math.round((100 * bytes) / (spaceLimits[space].bytes ?? Number.POSITIVE_INFINITY));
    if (percent < 90) return [];
    const message = `Replicated ${space} state is ${percent}% full; beyond the limit, the oldest alerts do not survive a failover`;
    return [{ code: 'alert_state_full', severity: 'warning', message }];
  });
}
