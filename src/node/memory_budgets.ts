/** The node's memory limit, and the default budgets that follow from it. */
import { totalmem } from 'node:os';
import { cgroupMemoryBytes } from '../../bin/cgroup_limits.mjs';

/** The configured limit, else the cgroup's; Infinity where there is neither. */
function memoryCapBytes(configuredBytes: number): number {
  if (configuredBytes > 0) return configuredBytes;
  const bytes = cgroupMemoryBytes();
  return bytes < totalmem() ? bytes : Number.POSITIVE_INFINITY;
}

/** Without a cap, the machine's memory is the limit. */
export function memoryLimitBytes(configuredBytes: number): number {
  return Math.min(memoryCapBytes(configuredBytes), totalmem());
}

export interface MemoryBudgets {
  readonly queryMemoryMaxBytes: number;
  readonly queryCacheBytes: number;
  readonly blockCacheBytes: number;
}

export function defaultBudgets(configuredBytes: number): MemoryBudgets {
  const capBytes = memoryCapBytes(configuredBytes);
  const share = (parts: number, mebibytesMax: number): number =>
    Math.min(Math.ceil(capBytes / parts), mebibytesMax * 2 ** 20);
  return {
    queryMemoryMaxBytes: share(8, 1024),
    queryCacheBytes: share(64, 64),
    blockCacheBytes: share(16, 256),
  };
}
