/**
 * Frees what a thread's start leaves in memory: the compile cache, and the garbage of loading a thousand modules, a
 * third of an idle heap. V8 would collect it late, because an idle node allocates little.
 */
import { flushCompileCache } from 'node:module';
import type { Clock, Timer } from './clock.ts';
import { watchHeap } from './heap_watch.ts';

/** Lets the start be reported first: collecting after a long WAL replay blocks the thread for 100 ms. */
const forgetStartMs = 1_000;

/** Call once when the thread is up. Frees the memory a second later, when the compile cache is on disk. */
export function forgetStart(clock: Clock): Timer {
  return clock.after(forgetStartMs, () => {
    flushCompileCache();
    shrinkHeap();
  });
}

/** Collects both generations at once, and returns the emptied pages to the system. */
export function shrinkHeap(): void {
  // `gc` exists with Node's --expose-gc, which bin/torchring sets.
  globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'last-resort' });
}

/** V8 starts a collection after 64 MB of external memory have been allocated. */
const promptingBytes = 65 << 20;

/**
 * Triggers V8's own incremental collection. `gc()` would stop the thread, and discard the optimized code for object
 * shapes with no live instance, which covers most of the query path. The allocated memory is never written, so it
 * does not become resident.
 */
function beginCollection(): void {
  try {
    new ArrayBuffer(promptingBytes).transfer(0);
  } catch {
    // The system does not overcommit memory. V8 has collected the heap before failing.
  }
}

/**
 * As `beginCollection`, and returns the emptied pages to the system. V8 otherwise keeps them for this thread, where they count
 * against the memory limit. It reads the flag when the collection starts.
 */
export function beginShrinking(): void {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8');
  setFlagsFromString('--memory-saver-mode');
  beginCollection();
  setFlagsFromString('--no-memory-saver-mode');
}

/** The pages of a smaller heap are worth keeping for the next read. */
const keptBytesMax = 256 << 20;

export function collectAfterRead(): void {
  if (oldBytes('space_size') > keptBytesMax) beginShrinking();
  else beginCollection();
}

/** The young generation's garbage needs no full collection. */
function oldBytes(size: 'space_size' | 'space_used_size'): number {
  const spaces = process.getBuiltinModule('node:v8').getHeapSpaceStatistics();
  return spaces.reduce((sum, space) => sum + (space.space_name === 'new_space' ? 0 : space[size]), 0);
}

/** `space_size` counts all pages of this thread's young generation, and `physical_space_size` only the resident ones. */
export function youngBytes(size: 'space_size' | 'physical_space_size'): number {
  const spaces = process.getBuiltinModule('node:v8').getHeapSpaceStatistics();
  return spaces.find((space) => space.space_name === 'new_space')?.[size] ?? 0;
}

/** Keeps this thread's heap small. Returns a function that stops it. */
export function keepHeapSmall(clock: Clock): () => void {
  return watchHeap({
    clock,
    usedBytes: () => oldBytes('space_used_size'),
    heldBytes: () => oldBytes('space_size'),
    beginCollection,
    shrink: shrinkHeap,
    youngBytes: () => youngBytes('space_size'),
    cpuMs: () => {
      const { user, system } = process.threadCpuUsage();
      return (user + system) / 1000;
    },
  });
}
