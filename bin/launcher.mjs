/**
 * Finds Node 24 or newer (the running one, or the copy installed as an optional dependency) and the flags to run it with.
 * Plain JavaScript that Node 20 can read.
 */
import { createRequire } from 'node:module';
import { availableParallelism, totalmem } from 'node:os';

/**
 * Node's file system. An import of it would run all of its getters, and load its streams: a seventh of the time that Node
 * takes to begin. A Node without this call is too old, and hands over.
 */
export const files = process.getBuiltinModule?.('node:fs') ?? (await import('node:fs'));

const nodeMajorMin = 24;

/** The node validates `--memory.limit` itself. Here, a value that is not understood counts as very small. */
function memoryBytes(words, totalBytes) {
  const given = /--memory\.limit[= ](\S+)/.exec(words.join(' '))?.[1] ?? process.env.TORCHRING_MEMORY_LIMIT;
  if (!given || given === '0') return Math.min(process.constrainedMemory() || totalBytes, totalBytes);
  const [, number = 0, unit = ''] = /^([\d.]+)([KMGT]?)/i.exec(given) ?? [];
  return Number(number) * 1024 ** ' KMGT'.indexOf(unit.toUpperCase());
}

/**
 * A join of thousands of series takes half the CPU if its objects die in the young generation. That has up to three
 * semi-spaces in each thread, and all of them together get at most a twentieth of the memory.
 */
function semiSpaceMegabytes(words) {
  const workers = /--workers[= ](\d+)/.exec(words.join(' '))?.[1] ?? process.env.TORCHRING_WORKERS;
  const threads = 1 + (Number(workers) || Math.max(1, Math.min(8, availableParallelism() - 1)));
  const megabytes = memoryBytes(words, totalmem()) / 2 ** 20 / 20 / threads / 3;
  return [32, 16, 8].find((size) => size <= megabytes) ?? 4;
}

/** `gc` is for the end of the start. docs/design/runtime.md gives the reasons for the others. */
const heapFlags = (semiSpace) => [
  `--max-semi-space-size=${semiSpace}`,
  '--heap-growing-percent=100',
  '--no-parallel-scavenge',
  '--no-allocation-site-pretenuring',
  '--expose-gc',
];

export const nodeFlags = heapFlags(semiSpaceMegabytes([]));

/**
 * An exporter is mostly idle, so it trades speed for memory. The blackbox exporter keeps the optimizing compilers, which RE2
 * needs to match large bodies. The kube-state exporter writes tens of megabytes per scrape, so it runs like a small node.
 */
function flagsFor(words) {
  const [command = '', name] = words;
  if (command === 'node' || command.startsWith('-')) return heapFlags(semiSpaceMegabytes(words));
  if (command !== 'exporter' || name === 'kube-state') return heapFlags(4);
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
  try {
    return createRequire(import.meta.url).resolve(binary);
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
