/** The account of the node's free bytes. Each thread has one, and all read the same process. */

import { openSync, readSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';
import {
  beginShrinking,
  type Capacity,
  type Clock,
  type MemoryClass,
  type MemoryUse,
  marginBytes,
  roomFor,
} from '../lib/base/index.ts';
import { freeMemoryBytes } from './free_memory.ts';

/** V8 ends a thread whose heap is full, however much memory the node has left. */
const heapShareMax = { queries: 0.7, essential: 0.85 } as const;
/** A reading is reused until the room that it found could have been taken at this rate. */
const takenBytesPerMs = 2 ** 21;
/** The bounds of that time, for the process's memory and for the machine's. */
const reuseMs = { used: { min: 20, max: 500 }, free: { min: 50, max: 5_000 } } as const;
const reuseMsOf = (roomBytes: number, { min, max }: { min: number; max: number }): number =>
  Math.min(max, Math.max(min, roomBytes / takenBytesPerMs));
/** The other processes need headroom too: half of the free memory, up to this much. */
const keptForOthersBytesMax = 256 * 2 ** 20;
/** Forced collections are this many times their duration apart, so that they take little of a thread's time. */
const collectionSpacing = 20;
/** They come sooner once the thread has grown by this share of a margin, or garbage would fill the margins. */
const garbageShare = 1 / 2;
/** Collecting a larger heap at once would hold the thread for too long. */
const collectedAtOnceBytesMax = 96 * 2 ** 20;
const backgroundSpacingMs = 2_000;

interface ProcessMemory {
  usedBytes(): number;
  /** This thread's memory outside the JavaScript heap. */
  bufferBytes(): number;
  /** This thread's heap and buffers, garbage included. */
  threadBytes(): number;
  /** How full this thread's JavaScript heap is, from 0 to 1. */
  heapShare(): number;
  /** Frees this thread's garbage, or only begins to. */
  collect(): 'begun' | undefined;
}

/** Stays open, because opening it costs more than reading it. */
let statusFile: number | undefined;
let statusBytes: Buffer | undefined;

function readStatus(): string {
  statusFile ??= openSync('/proc/self/status', 'r');
  statusBytes ??= Buffer.alloc(16 << 10);
  return statusBytes.toString('latin1', 0, readSync(statusFile, statusBytes, { position: 0 }));
}

const processMemory: ProcessMemory = {
  usedBytes() {
    try {
      // Resident memory also counts mapped storage files, which the kernel reclaims before it kills a process.
      const kilobytes = /^RssAnon:\s*(\d+)/m.exec(readStatus())?.[1];
      return kilobytes === undefined ? process.memoryUsage.rss() : Number(kilobytes) * 1024;
    } catch {
      return process.memoryUsage.rss();
    }
  },
  bufferBytes: () => getHeapStatistics().external_memory,
  threadBytes() {
    const heap = getHeapStatistics();
    return heap.used_heap_size + heap.external_memory;
  },
  heapShare() {
    const heap = getHeapStatistics();
    return heap.used_heap_size / heap.heap_size_limit;
  },
  collect() {
    if (getHeapStatistics().used_heap_size > collectedAtOnceBytesMax) {
      beginShrinking();
      return 'begun';
    }
    globalThis.gc?.({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    return undefined;
  },
};

export function memoryAccount(capBytes: number, isShared: boolean | undefined, clock: Clock): MemoryAccount {
  return new MemoryAccount(capBytes, clock, processMemory, isShared === true ? freeMemoryBytes : undefined);
}

/** What the parts of a thread hold without needing it. */
interface Slack {
  /** The memory that deleted shards have left. The process keeps it, and new series reuse it. */
  vacatedBytes(): number;
  dropCaches?(): void;
}

export class MemoryAccount implements MemoryUse {
  /** The limit if no other process takes any memory. */
  readonly capBytes: number;
  slack: Slack = { vacatedBytes: () => 0 };
  readonly #readFreeBytes: (() => number) | undefined;
  #shared = { freeBytes: Number.POSITIVE_INFINITY, usedBytes: 0, untilMs: Number.NEGATIVE_INFINITY };
  readonly #clock: Clock;
  readonly #process: ProcessMemory;
  /** At the last question of a query. Its buffers include the freed ones that were still resident. */
  #last = { usedBytes: 0, bufferBytes: 0 };
  #usedBytes = 0;
  #readAgainMs = Number.NEGATIVE_INFINITY;
  /** The least size since the last forced collection, because one in the background frees its garbage later. */
  #collected = { threadBytes: 0, againMs: Number.NEGATIVE_INFINITY };

  constructor(
    capBytes: number,
    clock: Clock,
    memory: ProcessMemory = processMemory,
    readFreeBytes?: () => number,
  ) {
    this.capBytes = capBytes;
    this.#clock = clock;
    this.#process = memory;
    this.#readFreeBytes = readFreeBytes;
  }

  /** A fixed part of shared memory would refuse work that fits, so the limit is what the node has and what is free. */
  get limitBytes(): number {
    return Math.min(this.capBytes, this.sharedFreeBytes + this.#shared.usedBytes);
  }

  /** Infinity unless the memory is shared. */
  get sharedFreeBytes(): number {
    if (this.#readFreeBytes !== undefined && this.#clock.monotonicMs() >= this.#shared.untilMs) {
      const allFreeBytes = this.#readFreeBytes();
      const freeBytes = allFreeBytes - Math.min(keptForOthersBytesMax, allFreeBytes / 2);
      const untilMs = this.#clock.monotonicMs() + reuseMsOf(freeBytes, reuseMs.free);
      this.#shared = { freeBytes, usedBytes: this.#process.usedBytes(), untilMs };
    }
    return this.#shared.freeBytes;
  }

  /** By a recent reading, which is cheap enough for the write path. */
  get usedBytes(): number {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#readAgainMs) {
      this.#readAgainMs = nowMs + reuseMs.used.min;
      // Garbage and caches must not make the reading look as if new series had to be rationed.
      this.#holds(() => this.#read('growth') > 0);
      this.#readAgainMs = nowMs + reuseMsOf(roomFor('queries', this.#use), reuseMs.used);
    }
    return this.#usedBytes;
  }

  get #use(): MemoryUse {
    return { limitBytes: this.limitBytes, usedBytes: this.#usedBytes };
  }

  /** Whether the thread may take so many more bytes, by a new reading. */
  fits(work: keyof typeof heapShareMax, bytes: number): boolean {
    return this.#holds(() => {
      // Nothing but the last margin is left behind a rule, so one request of it gets only half of the room.
      const roomBytes = work === 'queries' ? this.#roomForQueries() : this.#read(work) / 2;
      return bytes < roomBytes && this.#process.heapShare() <= heapShareMax[work];
    });
  }

  /** Takes a new reading, and returns the room for that class. */
  #read(work: MemoryClass): number {
    const [residentBytes, { limitBytes }] = [this.#process.usedBytes(), this];
    // Counted as used, vacated memory would keep a node full that has given shards away. Buffers cannot use it, so
    // it replaces at most half of each margin.
    const freeBytes = Math.max(0, limitBytes - residentBytes);
    this.#usedBytes = residentBytes - Math.min(this.slack.vacatedBytes(), residentBytes / 2, freeBytes);
    return roomFor(work, { limitBytes, usedBytes: this.#usedBytes });
  }

  /** Freed buffers often stay resident in the allocator. Counted as used, they would block queries after every burst. */
  #roomForQueries(): number {
    const roomBytes = this.#read('queries');
    const use = this.#use;
    const bufferBytes = this.#process.bufferBytes();
    const returnedBytes = Math.max(0, this.#last.usedBytes - use.usedBytes);
    const reusableBytes = Math.max(0, this.#last.bufferBytes - bufferBytes - returnedBytes);
    this.#last = { usedBytes: use.usedBytes, bufferBytes: bufferBytes + reusableBytes };
    // That is an estimate, for which no new series may be refused.
    return Math.min(roomBytes + reusableBytes, roomFor('growth', use));
  }

  /** Before work is refused, the caches give way and the garbage is collected. */
  #holds(fits: () => boolean): boolean {
    if (fits()) return true;
    const startMs = this.#clock.monotonicMs();
    const threadBytes = this.#process.threadBytes();
    this.#collected.threadBytes = Math.min(this.#collected.threadBytes, threadBytes);
    const grownBytes = threadBytes - this.#collected.threadBytes;
    const hasLittleGarbage = grownBytes < garbageShare * marginBytes(this.limitBytes);
    if (startMs < this.#collected.againMs && hasLittleGarbage) return false;
    this.slack.dropCaches?.();
    const isBegun = this.#process.collect() === 'begun';
    const spacingMs = isBegun
      ? backgroundSpacingMs
      : (this.#clock.monotonicMs() - startMs) * collectionSpacing;
    this.#collected = { threadBytes: this.#process.threadBytes(), againMs: startMs + spacingMs };
    // A collection in the background has freed nothing yet.
    return !isBegun && fits();
  }
}

/** Shares of the limit. The least keeps the samples of stored series coming, and more than the most would only wait inside. */
const bodyShare = { min: 1 / 64, max: 1 / 8, ofOne: 1 / 4 } as const;
/** A body is copied on its way. */
const bodyCopies = 3;

/** The memory for bodies in flight, in one of `threads`. A body beyond `bodyBytesMax` can never fit. */
export function bodyMemory(
  account: MemoryAccount | undefined,
  threads = 1,
): Capacity & { readonly bodyBytesMax: number } {
  const { min, max, ofOne } = bodyShare;
  if (account === undefined) return { bodyBytesMax: Infinity, size: Infinity };
  return {
    bodyBytesMax: Math.floor(account.capBytes * ofOne),
    get size(): number {
      const { limitBytes } = account;
      const bytes = Math.max(min * limitBytes, roomFor('series', account) / bodyCopies);
      return Math.min(max * limitBytes, bytes / threads);
    },
  };
}
