/** What the system and V8 say about the memory of this process and thread, and the ways to free it. */
import { openSync, readSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';
import { beginShrinking, collectAfterRead, shrinkHeap, youngBytes } from '../lib/base/index.ts';
import { returnFreedMemory } from './allocator.ts';

/** `idle` never stops the thread. `needed` stops it if its heap is small, and `urgent` also for a larger one. */
export type Urgency = 'idle' | 'needed' | 'urgent';

/** A larger heap is collected in the background, because a full stop would block the thread for too long. */
const collectedAtOnceBytesMax = { needed: 96 * 2 ** 20, urgent: 160 * 2 ** 20 } as const;

export interface ProcessMemory {
  usedBytes(): number;
  /** This thread's memory outside the JavaScript heap. */
  bufferBytes(): number;
  /** This thread's heap and buffers, garbage included. */
  threadBytes(): number;
  /** The resident part of this thread's young generation. */
  youngBytes?(): number;
  /** Less garbage is not worth an early collection. With a tiny limit, a thread would otherwise do little else. */
  readonly garbageBytesMin?: number;
  /** How full this thread's JavaScript heap is, from 0 to 1. */
  heapShare(): number;
  /** Frees this thread's garbage. Returns `begun` if that goes on in the background. */
  collect(urgency: Urgency): 'begun' | undefined;
  /** Gives freed memory back to the system. Returns false where that is not possible. */
  trim?(): boolean;
}

/** The file stays open, because opening it costs more than reading it. */
let statusFile: number | undefined;
let statusBytes: Buffer | undefined;

function readStatus(): string {
  statusFile ??= openSync('/proc/self/status', 'r');
  statusBytes ??= Buffer.alloc(16 << 10);
  return statusBytes.toString('latin1', 0, readSync(statusFile, statusBytes, { position: 0 }));
}

export const processMemory: ProcessMemory = {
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
  youngBytes: () => youngBytes('physical_space_size'),
  garbageBytesMin: 2 * 2 ** 20,
  heapShare() {
    const heap = getHeapStatistics();
    return heap.used_heap_size / heap.heap_size_limit;
  },
  collect(urgency) {
    if (urgency === 'idle') collectAfterRead();
    else if (getHeapStatistics().used_heap_size > collectedAtOnceBytesMax[urgency]) beginShrinking();
    else return void shrinkHeap();
    return 'begun';
  },
  trim: returnFreedMemory,
};
