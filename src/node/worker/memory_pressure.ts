/** How close the process is to its memory limit. Heavy queries are refused first, so that they never cost new series. */
import { readFileSync } from 'node:fs';
import type { Clock } from '../../base/index.ts';

const queryShare = 0.7;
const seriesShare = 0.85;
/** A reading is reused for this long on the write path. */
const readingMs = 20;
/** Forced collections take at most one part in so many of a thread's time. */
const collectionSpacing = 50;

interface ProcessMemory {
  usedBytes(): number;
  /** Frees this thread's garbage. */
  collect(): void;
}

const processMemory: ProcessMemory = {
  usedBytes() {
    try {
      // Resident memory also counts mapped storage files, which the kernel reclaims before it kills a process.
      const kilobytes = /^RssAnon:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1];
      return kilobytes === undefined ? process.memoryUsage.rss() : Number(kilobytes) * 1024;
    } catch {
      return process.memoryUsage.rss();
    }
  },
  collect: () => globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'last-resort' }),
};

export class MemoryPressure {
  readonly limitBytes: number;
  readonly #clock: Clock;
  readonly #process: ProcessMemory;
  #refusesSeries = false;
  #readAgainMs = Number.NEGATIVE_INFINITY;
  #collectAgainMs = Number.NEGATIVE_INFINITY;

  constructor(limitBytes: number, clock: Clock, memory: ProcessMemory = processMemory) {
    this.limitBytes = limitBytes;
    this.#clock = clock;
    this.#process = memory;
  }

  hasRoomForQuery(moreBytes: number): boolean {
    return this.#isBelow(this.limitBytes * queryShare - moreBytes);
  }

  refusesNewSeries(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#readAgainMs) {
      this.#readAgainMs = nowMs + readingMs;
      this.#refusesSeries = !this.#isBelow(this.limitBytes * seriesShare);
    }
    return this.#refusesSeries;
  }

  #isBelow(bytes: number): boolean {
    if (this.#process.usedBytes() < bytes) return true;
    const startMs = this.#clock.monotonicMs();
    if (startMs < this.#collectAgainMs) return false;
    this.#process.collect();
    this.#collectAgainMs = startMs + (this.#clock.monotonicMs() - startMs) * collectionSpacing;
    return this.#process.usedBytes() < bytes;
  }
}
