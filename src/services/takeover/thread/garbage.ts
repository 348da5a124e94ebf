/** Collects an import thread's garbage early while the node is short of memory. V8 lets 64 MB of buffers and more pile up. */
import { getHeapStatistics } from 'node:v8';
import { type Clock, repeat } from '../../../lib/base/index.ts';

/** A task may leave its share of this. */
const garbageBytesMax = 320 * 2 ** 20;
const lookMs = 10;

function threadBytes(): number {
  const heap = getHeapStatistics();
  return heap.used_heap_size + heap.external_memory;
}

export class Garbage {
  readonly #clock: Clock;
  #collectedBytes = threadBytes();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  during(memoryShare: number, task: Promise<unknown>): Promise<unknown> {
    if (memoryShare === 1) return task;
    const timer = repeat(this.#clock, lookMs, () => {
      if (threadBytes() - this.#collectedBytes < memoryShare * garbageBytesMax) return;
      globalThis.gc?.({ type: 'major', execution: 'sync' });
      this.#collectedBytes = threadBytes();
    });
    return task.finally(() => timer.cancel());
  }
}
