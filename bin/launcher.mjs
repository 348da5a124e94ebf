/** Chooses the flags that Node.js runs with. An older Node.js must be able to load this file, in order to name the version that is needed. */
import { availableParallelism, totalmem } from 'node:os';
import { cgroupCores, cgroupMemoryBytes } from './cgroup_limits.mjs';

/**
 * Node's file system. An import of it would run all of its getters, and load its streams: a seventh of the time that Node
 * takes to begin. A Node without this call is too old.
 */
export const files = process.getBuiltinModule?.('node:fs') ?? (await import('node:fs'));

const nodeMajorMin = 26;

/** The node validates its flags itself. */
function flagValue(words, name) {
  const given = [...words.join(' ').matchAll(new RegExp(`--${name}[= ](\\S+)`, 'g'))].at(-1)?.[1];
  return given ?? process.env[`TORCHRING_${name.replace(/[.-]/g, '_').toUpperCase()}`];
}

/** A value that is not understood counts as 0. */
function bytesOf(text = '') {
  const [, number = 0, unit = ''] = /^([\d.]+)([KMGT]?)/i.exec(text) ?? [];
  return Number(number) * 1024 ** ' KMGT'.indexOf(unit.toUpperCase());
}

const machineBytes = Math.min(cgroupMemoryBytes(), totalmem());

function memoryBytes(words) {
  const given = flagValue(words, 'memory.limit');
  return given && given !== '0' ? bytesOf(given) : machineBytes;
}

const defaultWorkersMax = 8;

/** One core is left for the rest. The nodes of a machine divide its cores, and each has to fit into its CPU quota. */
export function defaultWorkers(
  nodesOnMachine = 1,
  cores = availableParallelism(),
  quotaCores = cgroupCores(),
) {
  const workers = Math.floor(Math.min((cores - 1) / nodesOnMachine, quotaCores - 1));
  return Math.max(1, Math.min(defaultWorkersMax, workers));
}

/** The control thread and the workers. */
const threadCount = (words) => 1 + (Number(flagValue(words, 'workers')) || defaultWorkers());

const isNode = ([command = '']) => command === 'node' || command.startsWith('-');

/**
 * The size of libuv's pool, if it needs more than its four threads. Each thread of a node may occupy 8 with reads, and 4 with
 * requests to a bucket in a directory; the rest are for writes. In an exporter, each hung mount or slow name lookup occupies one.
 */
export function poolThreads(words) {
  if (isNode(words)) return 16 * threadCount(words);
  return words[0] === 'exporter' ? 64 : undefined;
}

/**
 * By default a thread's heap ends at 4 GiB at most. One worker may need most of the memory, and a query twice its limit
 * before it is refused. A lower limit would turn a refusal into a crash.
 */
function oldSpaceFlags(words) {
  const flags = (bytes) => [`--max-old-space-size=${Math.ceil(bytes / 2 ** 20)}`];
  const bytes = Math.max(0.75 * memoryBytes(words), 4 * bytesOf(flagValue(words, 'query.max-memory')));
  if (isNode(words) && bytes > 2 ** 32) return flags(bytes);
  // On cgroup v1, Node derives its default from the reservation.
  const hasReservation = (process.constrainedMemory() || Infinity) < machineBytes;
  return hasReservation ? flags(Math.min(2 ** 32, Math.max(2 ** 28, 0.75 * machineBytes))) : [];
}

/**
 * A join of thousands of series takes half the CPU if its objects die in the young generation. That has up to three
 * semi-spaces in each thread, and all of them together get at most a twentieth of the memory.
 */
function semiSpaceMegabytes(words) {
  const megabytes = memoryBytes(words) / 2 ** 20 / 20 / threadCount(words) / 3;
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

/** Limits V8's background work. docs/design/runtime.md gives the reasons. */
const backgroundFlags = [
  `--v8-pool-size=${Math.max(1, Math.min(4, availableParallelism() - 1))}`,
  '--invocation-count-for-turbofan=20000',
  '--no-memory-reducer',
];

export const nodeFlags = [...heapFlags(semiSpaceMegabytes([])), ...backgroundFlags];

/**
 * An exporter is mostly idle, so it trades speed for memory. The blackbox exporter keeps the optimizing compilers, which RE2
 * needs to match large bodies. The kube-state exporter writes tens of megabytes per scrape, so it runs like a small node.
 */
function flagsFor(words) {
  const [command = '', name] = words;
  if (isNode(words)) return [...heapFlags(semiSpaceMegabytes(words)), ...backgroundFlags];
  if (command !== 'exporter' || name === 'kube-state') return heapFlags(4);
  const compilers = name === 'blackbox' ? [] : ['--no-turbofan', '--no-maglev'];
  return ['--max-semi-space-size=1', '--optimize-for-size', '--no-parallel-scavenge', ...compilers];
}

/** Flags for Node that neither the command line nor NODE_OPTIONS has in any form. */
export function missingFlags(words) {
  const given = [...process.execArgv, ...(process.env.NODE_OPTIONS ?? '').split(' ')];
  const nameOf = (flag) => flag.split('=')[0]?.replaceAll('_', '-');
  const names = new Set(given.map(nameOf));
  return [...flagsFor(words), ...oldSpaceFlags(words)].filter((flag) => !names.has(nameOf(flag)));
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

export const isNodeTooOld = Number.parseInt(process.versions.node, 10) < nodeMajorMin;

export const oldNodeText = `torchring: needs Node.js ${nodeMajorMin} or newer, this is ${process.version}; install it, or use the archive or the .deb, which include it`;
