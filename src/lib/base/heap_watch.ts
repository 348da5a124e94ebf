/**
 * V8 collects a heap once it has doubled, which favours speed over size: the garbage of a thousand scrapes, or of a
 * start, would stay resident. While the heap is small enough for a collection to take tens of milliseconds, this
 * collects it sooner. V8 also grows the young generation with every object that survives in it, however slowly, and
 * never shrinks it. This does so once the thread is idle.
 */
import type { Clock } from './clock.ts';
import { repeat } from './repeat.ts';

const intervalMs = 2_000;
/**
 * A collection starts at this much garbage, or at half of the live size if that is more, since its cost grows
 * with the live size.
 */
const garbageBytesMax = 12 * 1024 * 1024;
/** Larger heaps, which queries cause, are left to V8. */
const heapBytesMax = 128 * 1024 * 1024;
/** V8 keeps the pages that a collection emptied unless told to shrink. More than this is worth a second collection. */
const emptiedBytesMax = 4 * 1024 * 1024;
/** Shrinking stops the thread for some milliseconds per megabyte, and discards optimized code. */
const shrunkBytesMax = 64 * 1024 * 1024;
/** The young generation of a thread that has just started. */
const idleYoungBytesMax = 16 * 1024 * 1024;
/**
 * A thread is idle if every check for this long, which includes the usual rule intervals, finds it below this share of a core.
 * An average would hide bursts of work, which need their optimized code.
 */
const idle = { cpuShare: 0.05, periodMs: 60_000 } as const;

export interface HeapWatch {
  readonly clock: Clock;
  /** This thread's old generation, including garbage. */
  readonly usedBytes: () => number;
  /** The size of the heap's pages. */
  readonly heldBytes: () => number;
  /** Starts a collection, which usually ends before the next check. */
  readonly beginCollection: () => void;
  /** Empties pages and gives them back to the system. */
  readonly shrink: () => void;
  /** The size of the young generation's pages. */
  readonly youngBytes: () => number;
  /** This thread's CPU time so far. */
  readonly cpuMs: () => number;
}

/** Starts watching. Returns a function that stops it. */
export function watchHeap(watch: HeapWatch): () => void {
  const { clock, usedBytes, heldBytes, beginCollection, shrink } = watch;
  const shrinkIfIdle = idleShrinker(watch);
  /** The minimum since the last collection, which approximates the live size. */
  let leastBytes = usedBytes();
  /** The heap's size at the last check if that started a collection; otherwise 0. */
  let heldBeforeBytes = 0;
  const timer = repeat(clock, intervalMs, () => {
    if (heldBeforeBytes - heldBytes() > emptiedBytesMax && usedBytes() <= shrunkBytesMax) shrink();
    heldBeforeBytes = 0;
    shrinkIfIdle();
    const bytes = usedBytes();
    leastBytes = Math.min(leastBytes, bytes);
    if (bytes - leastBytes > Math.max(garbageBytesMax, leastBytes / 2) && bytes <= heapBytesMax) {
      heldBeforeBytes = heldBytes();
      beginCollection();
      leastBytes = bytes;
    }
  });
  return () => timer.cancel();
}

function idleShrinker({ clock, cpuMs, youngBytes, usedBytes, shrink }: HeapWatch): () => void {
  let last = { atMs: clock.monotonicMs(), cpuMs: cpuMs() };
  let idleSinceMs = last.atMs;
  return () => {
    const now = { atMs: clock.monotonicMs(), cpuMs: cpuMs() };
    const hasWorked = now.cpuMs - last.cpuMs >= idle.cpuShare * (now.atMs - last.atMs);
    if (hasWorked) idleSinceMs = now.atMs;
    last = now;
    if (now.atMs - idleSinceMs < idle.periodMs) return;
    idleSinceMs = now.atMs;
    if (youngBytes() > idleYoungBytesMax && usedBytes() <= shrunkBytesMax) shrink();
  };
}
