/**
 * Limits the disk reads of this thread. All threads share libuv's pool, which bin/launcher.mjs makes larger than their
 * limits together, so a write to the WAL or the Raft log never queues behind reads.
 */
const readsMax = 8;

/** Running and waiting. A `Gate` would cost as much as a small read does. */
let reads = 0;
const waiting: (() => void)[] = [];

export async function inReadSlot<T>(read: () => Promise<T>): Promise<T> {
  if (reads++ >= readsMax) await new Promise<void>((resolve) => waiting.push(resolve));
  try {
    return await read();
  } finally {
    reads--;
    waiting.shift()?.();
  }
}
