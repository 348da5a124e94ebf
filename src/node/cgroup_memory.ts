/**
 * The memory limit of this process' cgroup and its ancestors. `process.constrainedMemory` ignores the ancestors, such as a
 * systemd slice, and on cgroup v1 it takes the soft limit for one, which is only a reservation.
 */
import { readFileSync } from 'node:fs';

const mount = '/sys/fs/cgroup';

function readIfThere(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** `/a/b`, `/a` and ``. A container may have its own cgroup mounted as the root, so any of them may be absent. */
function withAncestors(path: string): string[] {
  const names = path.split('/').filter((name) => name !== '');
  return [...names.map((_, at) => `/${names.slice(0, names.length - at).join('/')}`), ''];
}

/** Infinity without a limit. `read` returns an empty text for a missing file. */
export function cgroupMemoryBytes(read: (path: string) => string = readIfThere): number {
  const own = read('/proc/self/cgroup');
  const v1Path = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(own)?.[1];
  const texts =
    v1Path === undefined
      ? withAncestors(/^0::(.*)$/m.exec(own)?.[1] ?? '').flatMap((path) =>
          ['max', 'high'].map((name) => read(`${mount}${path}/memory.${name}`)),
        )
      : withAncestors(v1Path).map(
          (path) => /^hierarchical_memory_limit (\d+)/m.exec(read(`${mount}/memory${path}/memory.stat`))?.[1],
        );
  return Math.min(...texts.map(Number).filter((bytes) => bytes > 0));
}
