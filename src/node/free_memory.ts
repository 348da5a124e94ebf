/** The memory that no process of this machine or cgroup has taken. Caches that the kernel gives up count as free. */
import { cgroupFreeBytes, readIfThere } from '../../bin/cgroup_limits.mjs';

const numberAfter = (text: string, name: string): number =>
  Number(new RegExp(`^${name}\\b.* (\\d+)`, 'm').exec(text)?.[1]);

/** Infinity where the system does not tell, which is everywhere but on Linux. */
export function freeMemoryBytes(read: (path: string) => string = readIfThere): number {
  const meminfo = read('/proc/meminfo');
  const availableBytes = 1024 * numberAfter(meminfo, 'MemAvailable');
  if (Number.isNaN(availableBytes)) return Number.POSITIVE_INFINITY;
  const totalBytes = 1024 * numberAfter(meminfo, 'MemTotal');
  const cacheBytes = zfsCacheBytes(read('/proc/spl/kstat/zfs/arcstats'), totalBytes, availableBytes);
  return Math.max(0, Math.min(availableBytes + cacheBytes, cgroupFreeBytes(read)));
}

/** ZFS fills most of the memory with a cache that Linux counts as used. An LXC guest sees its host's, which frees nothing for it. */
function zfsCacheBytes(arcstats: string, totalBytes: number, availableBytes: number): number {
  const bytes = numberAfter(arcstats, 'size');
  const isOfHost =
    numberAfter(arcstats, 'memory_all_bytes') > totalBytes || bytes > totalBytes - availableBytes;
  return isOfHost ? 0 : Math.max(0, bytes - numberAfter(arcstats, 'c_min')) || 0;
}
