/**
 * Finds Node 24 or newer (the running one, or the copy installed as an optional dependency) and the flags to run it with.
 * Plain JavaScript that Node 20 can read.
 */
import { createRequire } from 'node:module';

/**
 * Node's file system. An import of it would run all of its getters, and load its streams: a seventh of the time that Node
 * takes to begin. A Node without this call is too old, and hands over.
 */
export const files = process.getBuiltinModule?.('node:fs') ?? (await import('node:fs'));

const nodeMajorMin = 24;

/**
 * The young generation of each thread's heap grows in the rush of the start and then stays large for good: it is
 * bounded to a fourth of Node's default. The old one is collected when it has doubled: V8 would do it after a tenth already
 * where a program lets it, for an eighth of a cluster's CPU. The young one is so small that threads that help to collect it
 * cost more than they do. `gc` is for the end of the start. docs/design/runtime.md says why pretenuring is off.
 */
export const nodeFlags = [
  '--max-semi-space-size=4',
  '--heap-growing-percent=100',
  '--no-parallel-scavenge',
  '--no-allocation-site-pretenuring',
  '--expose-gc',
];

/**
 * An exporter is mostly idle, so it trades speed for memory. The blackbox exporter keeps the optimizing compilers, which RE2
 * needs to match large bodies. The kube-state exporter writes tens of megabytes per scrape, so it runs like a node.
 */
function flagsFor([command, name]) {
  if (command !== 'exporter' || name === 'kube-state') return nodeFlags;
  const compilers = name === 'blackbox' ? [] : ['--no-turbofan', '--no-maglev'];
  return ['--max-semi-space-size=1', '--optimize-for-size', '--no-parallel-scavenge', ...compilers];
}

/** The path of a suitable Node binary, or undefined where there is none. */
export function findNode() {
  if (Number.parseInt(process.versions.node, 10) >= nodeMajorMin) return process.execPath;
  const { platform, arch } = process;
  const prefix = platform === 'darwin' && arch === 'arm64' ? 'node-bin' : 'node';
  const binary =
    platform === 'win32' ? `node-win-${arch}/bin/node.exe` : `${prefix}-${platform}-${arch}/bin/node`;
  // A checkout also has the `node` package, which covers further platforms.
  return findInstalled(binary) ?? findInstalled('node/bin/node');
}

function findInstalled(path) {
  try {
    return createRequire(import.meta.url).resolve(path);
  } catch {
    return undefined;
  }
}

/** Flags for Node that neither the command line nor NODE_OPTIONS has in any form. */
export function missingFlags(words) {
  const given = [...process.execArgv, ...(process.env.NODE_OPTIONS ?? '').split(' ')];
  const nameOf = (flag) => flag.split('=')[0]?.replaceAll('_', '-');
  const names = new Set(given.map(nameOf));
  return flagsFor(words).filter((flag) => !names.has(nameOf(flag)));
}

/** Names the process that a node must not outlive, for its child's environment. */
export const parentVariable = 'TORCHRING_PARENT';
const parentLookMs = 1_000;

/** Stops this process in order once the parent that asked for it is gone: killed, it could tell nobody. */
export function endWithParent() {
  const parent = process.env[parentVariable];
  if (parent === undefined) return;
  const timer = setInterval(() => {
    if (process.ppid === Number(parent)) return;
    clearInterval(timer);
    process.kill(process.pid, 'SIGTERM');
  }, parentLookMs);
  timer.unref();
}

/** Whether this process can become another program. Windows can't, nor can Node before 22.15. */
export const canReplaceProcess = typeof process.execve === 'function' && process.platform !== 'win32';

export const missingNode = `torchring: needs Node ${nodeMajorMin} or newer, this is ${process.version}; install it, or reinstall Torchring with its optional dependencies`;
