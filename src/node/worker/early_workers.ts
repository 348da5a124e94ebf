/**
 * Starts the shard worker threads as soon as their number is known, so that they load their code while the
 * control thread loads its own. It has almost no imports, so that nothing delays them.
 */
import { Worker } from 'node:worker_threads';
import { defaultWorkers } from '../../../bin/launcher.mjs';

const entry = new URL('./worker_main.ts', import.meta.url);

/**
 * The number of workers for `--workers`; 0 derives it from the machine's cores and the CPU quota. A witness has no
 * shards and needs none.
 */
export function workerCount(flag: number, role: 'node' | 'witness'): number {
  if (role === 'witness') return 0;
  return flag > 0 ? flag : defaultWorkers();
}

export class EarlyWorkers {
  readonly #waiting = new Map<number, Worker>();
  #started = 0;

  /** Starts workers until there are `count`. */
  start(count: number): void {
    for (; this.#started < count; this.#started++) {
      const worker = new Worker(entry, { name: `worker-${this.#started}` });
      // Lets the process exit if the start fails.
      worker.unref();
      this.#waiting.set(this.#started, worker);
    }
  }

  /** Hands out the worker with that index. A second call returns undefined. */
  take(index: number): Worker | undefined {
    const worker = this.#waiting.get(index);
    this.#waiting.delete(index);
    worker?.ref();
    return worker;
  }

  /**
   * Ends the unused workers: a witness needs none, and an older data directory may have fewer stores than this
   * machine has cores.
   */
  async dismiss(): Promise<void> {
    await Promise.all(Array.from(this.#waiting.values(), (worker) => worker.terminate()));
    this.#waiting.clear();
  }
}
