/** Commits entry updates in order, batching those that queue up behind a commit, and retries until it is closed. */

import type { EntryUpdate } from '../../cluster/index.ts';
import { type Clock, CodedError, retry } from '../../lib/base/index.ts';

/** A Raft command holds 1 MiB. */
const updateBytesMax = 1_000_000;
const batchBytesMax = 256 * 1024;
const queuedWritesMax = 200_000;
const retryMs = 250;

const sizeOf = (update: EntryUpdate): number =>
  16 +
  ('put' in update
    ? Buffer.byteLength(update.put.key) + update.put.payload.length
    : Buffer.byteLength(update.remove));

export const fitsCommand = (update: EntryUpdate): boolean => sizeOf(update) <= updateBytesMax;

/** Splits updates into Raft commands, leaving out any that is too large for a command of its own. */
export function inBatches(updates: readonly EntryUpdate[]): EntryUpdate[][] {
  const batches: EntryUpdate[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const update of updates.filter(fitsCommand)) {
    if (bytes + sizeOf(update) > batchBytesMax) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)?.push(update);
    bytes += sizeOf(update);
  }
  return batches;
}

interface Write extends PromiseWithResolvers<void> {
  readonly updates: readonly EntryUpdate[];
}

export class EntryQueue {
  readonly #commit: (updates: readonly EntryUpdate[]) => Promise<unknown>;
  readonly #clock: Clock;
  readonly #closed = new AbortController();
  readonly #queued: Write[] = [];
  #isRunning = false;

  constructor(commit: (updates: readonly EntryUpdate[]) => Promise<unknown>, clock: Clock) {
    this.#commit = commit;
    this.#clock = clock;
  }

  /** Resolves when these updates and all earlier ones are committed. Rejects with CodedError when closed or full. */
  write(updates: readonly EntryUpdate[]): Promise<void> {
    if (this.#queued.length >= queuedWritesMax) {
      return Promise.reject(
        new CodedError('unavailable', 'too many alerting updates are waiting for a quorum'),
      );
    }
    const write = { updates, ...Promise.withResolvers<void>() };
    this.#queued.push(write);
    if (!this.#isRunning) queueMicrotask(() => void this.#run());
    this.#isRunning = true;
    return write.promise;
  }

  get isWriting(): boolean {
    return this.#isRunning;
  }

  close(): void {
    this.#closed.abort(new CodedError('no_leader', 'this node no longer sends notifications'));
  }

  async #run(): Promise<void> {
    while (this.#queued.length > 0) {
      const writes = this.#queued.splice(0);
      try {
        this.#closed.signal.throwIfAborted();
        // A commit fails while there is no quorum; the cluster logs that.
        for (const batch of inBatches(writes.flatMap(({ updates }) => updates)))
          await retry(this.#clock, { pauseMs: retryMs, signal: this.#closed.signal }, () =>
            this.#commit(batch),
          );
        for (const { resolve } of writes) resolve();
      } catch (error) {
        for (const { reject } of writes) reject(error);
      }
    }
    this.#isRunning = false;
  }
}
