/** The machine that a node runs on. */
import { readFileSync, statSync } from 'node:fs';
import { availableParallelism, cpus, hostname, totalmem } from 'node:os';
import type { SizeReport } from '../../cluster/index.ts';
import { type MemoryUse, roomFor } from '../../lib/base/index.ts';

export interface Machine {
  readonly host: SizeReport['host'];
  /** Tells the file system of the data directory from the host's others. */
  readonly device: string;
  /** The cores that the process may use. */
  readonly cores: number;
  /** The CPU time of the process so far. */
  cpuMs(): number;
  memory(): SizeReport['memory'];
}

/** Containers have host names of their own, but share the boot ID of their kernel. */
function hostId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();
  } catch {
    return hostname();
  }
}

export function systemMachine(
  dataPath: string,
  quotaCores: number,
  memory: (MemoryUse & { readonly capBytes: number; readonly sharedFreeBytes: number }) | undefined,
): Machine {
  return {
    host: { id: hostId(), memory: totalmem(), cores: cpus().length || availableParallelism() },
    device: String(statSync(dataPath).dev),
    cores: Math.min(quotaCores, availableParallelism()),
    cpuMs() {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1000;
    },
    memory: () =>
      memory === undefined
        ? { limit: totalmem(), used: process.memoryUsage.rss() }
        : {
            limit: memory.capBytes,
            used: Math.round(memory.usedBytes),
            ...(Number.isFinite(memory.sharedFreeBytes) && { free: Math.round(memory.sharedFreeBytes) }),
            isFull: roomFor('queries', memory) <= 0,
          },
  };
}
