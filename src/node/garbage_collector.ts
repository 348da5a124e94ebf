/**
 * Decides when a thread collects its garbage for the sake of the node's memory limit. V8 knows nothing of that limit, and could
 * wait for minutes. Every collection ends by returning the freed memory to the system.
 */
import { type Clock, type MemoryUse, marginBytes, roomFor, type Timer } from '../lib/base/index.ts';
import type { ProcessMemory, Urgency } from './process_memory.ts';

/** After a collection or a trim of 50 ms, the next one waits 20 times as long, so that they take 5% of the thread's time. */
const spacing = 20;
/** A collection in the background has usually ended after this long. */
const backgroundMs = 1_500;
/**
 * The next collection does not wait if the thread has grown by a quarter of the node's free memory since the last one.
 * Each thread's garbage lowers that allowance for all, so together they cannot use the memory up. The allowance stays
 * between an eighth and half of a margin. See memory_room.ts for margins.
 */
const garbageShare = { ofFree: 1 / 4, min: 1 / 8, max: 1 / 2 } as const;

interface Deps {
  readonly clock: Clock;
  readonly process: ProcessMemory;
  /** Returns the latest reading, in which the memory of queries counts as used. */
  readonly use: () => MemoryUse;
  /** Called before a collection that refused work is waiting for. */
  readonly onNeeded: () => void;
  /** Called when the memory of a collection has been returned. */
  readonly onCollected: () => void;
}

export class GarbageCollector {
  readonly #deps: Deps;
  /** The thread's smallest size since the last collection. One in the background reaches it only later. */
  #leastBytes = 0;
  #collectAgainMs = Number.NEGATIVE_INFINITY;
  #trimAgainMs = Number.NEGATIVE_INFINITY;
  /** What `discard` has been told since it last led to a collection. */
  #discardedBytes = 0;
  #discardTimer: Timer | undefined;
  #trimTimer: Timer | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Frees memory for work that would otherwise be refused. Returns whether a new reading may show more room. */
  makeRoom(): boolean {
    const { clock, process, onNeeded } = this.#deps;
    const [startMs, use, threadBytes] = [clock.monotonicMs(), this.#deps.use(), process.threadBytes()];
    this.#leastBytes = Math.min(this.#leastBytes, threadBytes);
    const allowanceBytes = Math.max(garbageAllowanceBytes(use), process.garbageBytesMin ?? 0);
    // Buffers that V8 has freed by itself stay resident until a trim.
    if (startMs < this.#collectAgainMs && threadBytes - this.#leastBytes < allowanceBytes)
      return startMs >= this.#trimAgainMs && this.trim();
    onNeeded();
    // The thread keeps allocating during a collection in the background, so a node that rations series accepts a longer stop.
    const isDone = this.collect(roomFor('growth', use) > 0 ? 'needed' : 'urgent');
    this.#collectAgainMs = startMs + (isDone ? (clock.monotonicMs() - startMs) * spacing : backgroundMs);
    this.#leastBytes = process.threadBytes();
    return isDone;
  }

  /**
   * Notes that so many bytes have become garbage. When no more has come for a moment, a node that is over half full collects it,
   * provided that it adds up to half a margin.
   */
  discard(bytes: number): void {
    this.#discardedBytes += bytes;
    this.#discardTimer?.cancel();
    this.#discardTimer = this.#deps.clock.after(backgroundMs, () => {
      const { limitBytes, usedBytes } = this.#deps.use();
      if (this.#discardedBytes < garbageShare.max * marginBytes(limitBytes)) return;
      this.#discardedBytes = 0;
      if (usedBytes > limitBytes / 2) this.collect('idle');
    });
  }

  /** Returns false if the collection goes on in the background. */
  collect(urgency: Urgency): boolean {
    const isDone = this.#deps.process.collect(urgency) !== 'begun';
    if (isDone) this.#end();
    else
      this.#trimTimer ??= this.#deps.clock.after(backgroundMs, () => {
        this.#trimTimer = undefined;
        this.#end();
      });
    return isDone;
  }

  #end(): void {
    if (this.trim()) this.#deps.onCollected();
  }

  /** Returns false where memory cannot be given back to the system. */
  trim(): boolean {
    const { clock, process } = this.#deps;
    const startMs = clock.monotonicMs();
    if (process.trim?.() !== true) return false;
    this.#trimAgainMs = startMs + (clock.monotonicMs() - startMs) * spacing;
    return true;
  }
}

function garbageAllowanceBytes({ limitBytes, usedBytes }: MemoryUse): number {
  const [{ ofFree, min, max }, margin] = [garbageShare, marginBytes(limitBytes)];
  return Math.max(min * margin, Math.min(max * margin, ofFree * (limitBytes - usedBytes)));
}
