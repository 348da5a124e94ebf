/** What the configuration file says of storage, over what the flags say: the file may change while the node runs. */

import type { Retention as SeriesRetention } from '../../alerts/rules/index.ts';
import type { Consensus } from '../../cluster/index.ts';
import { formatByteSize } from '../../lib/config/index.ts';
import { diskSpaceSync } from '../../lib/disk/index.ts';
import { formatDuration, type HistoryRules, keptMs, longestRetentionMs } from '../../lib/model/index.ts';
import { agreedRetention, historyInForce, policyInForce } from '../../services/limits/index.ts';
import type { StoreSettings } from '../../storage/tsdb/index.ts';
import type { StorageConfig } from '../config/config_types.ts';
import type { ParsedNodeFlags } from '../flags/flags.ts';

type Retention = StorageConfig['retention'];
type RetentionFlags = Pick<ParsedNodeFlags, 'retentionTimeMs' | 'retentionSizeBytes'>;

const defaultRetention: Retention = { timeMs: 15 * 86_400_000, sizeBytes: 0, percentage: 0 };

/** An agent deletes recent samples, after which anything older counts as out of order. A server would accept it for an hour. */
const agentWindowMs = 3_600_000;

/** As in Prometheus: 0 is unset, a percentage replaces the size, and the default applies only when nothing is set. */
export function effectiveRetention({ retention }: StorageConfig, flags: RetentionFlags): Retention {
  const { percentage } = retention;
  const timeMs = retention.timeMs || flags.retentionTimeMs;
  const sizeBytes = retention.sizeBytes || flags.retentionSizeBytes;
  if (timeMs === 0 && sizeBytes === 0 && percentage === 0) return defaultRetention;
  return { timeMs, sizeBytes: percentage > 0 ? 0 : Math.max(0, sizeBytes), percentage };
}

/** Neither a flag nor the configuration sets a retention. */
export const hasDefaultRetention = (storage: StorageConfig, flags: RetentionFlags): boolean =>
  effectiveRetention(storage, flags) === defaultRetention;

/** The data directory must exist. */
export function storageSettings(
  storage: StorageConfig,
  flags: RetentionFlags & Pick<ParsedNodeFlags, 'storagePath'> & { readonly isAgent?: boolean },
  policyFile: HistoryRules = {},
): StoreSettings {
  const { timeMs, sizeBytes, percentage } = effectiveRetention(storage, flags);
  return {
    retentionMs: timeMs,
    policyFileLongestMs: longestRetentionMs(policyFile),
    retentionBytes:
      percentage > 0 ? Math.ceil((fileSystemBytes(flags.storagePath) * percentage) / 100) : sizeBytes,
    outOfOrderWindowMs: Math.max(storage.outOfOrderTimeWindowMs, flags.isAgent === true ? agentWindowMs : 0),
    exemplarsMax: Math.max(0, storage.maxExemplars),
  };
}

/** The longest that this node may keep any series, under its own policy file or the cluster's; 0: no limit. */
export function longestKeptMs(settings: StoreSettings, raft: Consensus, nowMs: number): number {
  const history = historyInForce(raft);
  const { retentionMs, policyFileLongestMs = 0 } = settings;
  return keptMs(
    retentionMs,
    agreedRetention(raft)?.timeMs ?? 0,
    policyFileLongestMs,
    longestRetentionMs(history ?? {}),
    history !== undefined && nowMs < history.graceEndMs ? history.formerLongestMs : 0,
  );
}

export function retentionInForce(
  storage: StorageConfig,
  flags: RetentionFlags,
  raft: Consensus,
): SeriesRetention {
  const bySelector = policyInForce(raft)?.policy.retention ?? [];
  return { timeMs: effectiveRetention(storage, flags).timeMs, bySelector };
}

function fileSystemBytes(path: string): number {
  return diskSpaceSync(path).totalBytes;
}

/** The `storageRetention` field of the runtime information, such as `30d or 100GiB`. */
export function retentionText(storage: StorageConfig, flags: RetentionFlags): string {
  const { timeMs, sizeBytes, percentage } = effectiveRetention(storage, flags);
  const limits: string[] = [];
  if (timeMs > 0) limits.push(formatDuration(timeMs));
  if (sizeBytes > 0) limits.push(formatByteSize(sizeBytes));
  if (percentage > 0) limits.push(`${percentage}%`);
  return limits.join(' or ');
}
