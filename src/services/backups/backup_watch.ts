/** Keeps the times of successful backups in Raft, and reports one that is overdue. */
import { neverMs, putJson, readJson } from '../../alerts/state/index.ts';
import type { Consensus } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText, Gauge, Problems, type Registry } from '../../lib/base/index.ts';
import { type BackupRecord, overdueFromMs, withBackup } from './schedule.ts';

const key = 'backups';

function recordIn(raft: Consensus): BackupRecord | undefined {
  const entry = raft.keyed('feature').get(key);
  return entry && readJson<BackupRecord>(entry);
}

/** Rejects with CodedError `unavailable`. With `ended`, the cluster keeps only the time of the last backup. */
export async function noteBackups(
  raft: Consensus,
  event: 'succeeded' | 'ended',
  nowMs: number,
): Promise<void> {
  const before = recordIn(raft);
  const record = event === 'succeeded' ? withBackup(before, nowMs) : before && { ...before, timesMs: [] };
  if (record === undefined) return;
  await raft
    .propose({ kind: 'updateEntries', updates: [putJson('feature', key, record, neverMs)] })
    .catch((cause) => {
      throw new CodedError('unavailable', errorText(cause), { cause });
    });
}

/** Returns the function that stops the reports. All nodes report the same text, which the status lists once. */
export function watchBackups(
  raft: Consensus,
  { registry, clock }: { registry: Registry; clock: Clock },
): () => void {
  new Gauge({
    name: 'torchring_backup_last_success_timestamp_seconds',
    help: 'When the last successful backup of the cluster ended; 0 before the first one.',
    registers: [registry],
    collect() {
      this.set((recordIn(raft)?.lastMs ?? 0) / 1000);
    },
  });
  return Problems.of(registry).watch(() => {
    const record = recordIn(raft);
    const fromMs = record && overdueFromMs(record);
    if (record === undefined || fromMs === undefined || clock.nowMs() < fromMs) return [];
    const message = `Backups used to come regularly, but the last one succeeded at ${new Date(record.lastMs).toISOString()}`;
    return [{ code: 'backup_overdue', severity: 'warning', message }];
  });
}
