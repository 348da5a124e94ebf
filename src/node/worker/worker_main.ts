/**
 * The entry point of a shard worker's thread. It bypasses the module's index, because each thread loads everything
 * that its entry imports, and a worker does not need the control thread's code.
 */
import { isMainThread } from 'node:worker_threads';
import { createLogger, forgetStart, keepHeapSmall, systemClock, systemRandom } from '../../lib/base/index.ts';
import { runThread, type ThreadMain } from '../../lib/runtime/index.ts';
import { startWorker } from './start_worker.ts';
import type { WorkerData } from './worker_entry.ts';

const main: ThreadMain<WorkerData> = async ({ index, data, link }) => {
  const log = createLogger({ level: data.logLevel, format: data.logFormat }).child({ worker: index });
  const stop: () => Promise<void> = await startWorker(index, data.settings, link, {
    clock: systemClock,
    random: systemRandom(),
    // The thread group starts a new worker when this one ends with an error.
    onRepairNeeded: () =>
      void stop().finally(() => Promise.reject(new Error('restarting to repair a damaged store'))),
    log,
  });
  const forgetting = forgetStart(systemClock);
  const letHeapGrow = keepHeapSmall(systemClock);
  return async () => {
    forgetting.cancel();
    letHeapGrow();
    await stop();
  };
};

if (!isMainThread) await runThread(main);
