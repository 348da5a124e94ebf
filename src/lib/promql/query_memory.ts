/** Counts the bytes that one query holds in one worker, against its own limit and the memory that the node has left. */

import { collectAfterRead } from '../base/index.ts';
import { labelCache } from '../model/index.ts';
import { BatchTooLargeError, MemoryLimitError } from './errors.ts';
import { grantBytes, type Reservation } from './reservation.ts';

/** Counts bytes before they are allocated; a negative number releases them. Throws a QueryError above a limit. */
export type Charge = (bytes: number) => void;

/** A read may use this much released memory again without a new reservation, as it does for its next batch. */
const keptGrantBytes = 64 * 2 ** 20;

/** A collection has to mark the whole label cache, so a read must leave that much more garbage to be worth one. */
const largeBytes = (): number => 96 * 2 ** 20 + labelCache.bytes;
/** How many reads of this thread have grown beyond `largeBytes`. */
let largeReads = 0;

/** Starts a garbage collection after a large read. V8 would wait until the heap is twice as large as during the read. */
export async function collectingAfter<T>(read: () => Promise<T>): Promise<T> {
  const before = largeReads;
  try {
    return await read();
  } finally {
    if (largeReads > before) collectAfterRead();
  }
}

/** Counts against `bytesMax`, and reserves what the read takes beyond its first 2 MiB. */
export function queryMemory(bytesMax: number, reservation: Reservation): Charge {
  let held = 0;
  let granted = grantBytes;
  let isLarge = false;
  /** Released bytes that were taken again since the node was last asked. */
  let reused = 0;
  return (bytes) => {
    held += bytes;
    if (bytes < 0) {
      const kept = Math.min(granted, held + keptGrantBytes);
      if (kept < granted) reservation.giveBack(granted - kept);
      granted = kept;
      return;
    }
    if (held > bytesMax) throw new MemoryLimitError(bytesMax);
    if (held <= granted) {
      reused += bytes;
      if (!isLarge || reused <= grantBytes) return;
      // Released memory may still be resident as garbage, so the read ends here if the node has filled up meanwhile.
      reused = 0;
      reservation.take(0);
      return;
    }
    reservation.take(held + grantBytes - granted);
    if (granted < largeBytes() && held + grantBytes >= largeBytes()) largeReads++;
    granted = held + grantBytes;
    if (!isLarge) reservation.adopt(grantBytes);
    isLarge = true;
    reused = 0;
  };
}

/** A part of a query's memory that is released together. */
export class MemoryScope {
  readonly #parent: Charge;
  #bytes = 0;

  constructor(parent: Charge) {
    this.#parent = parent;
  }

  get bytes(): number {
    return this.#bytes;
  }

  readonly charge: Charge = (bytes) => {
    this.#bytes += bytes;
    this.#parent(bytes);
  };

  resize(bytes: number): void {
    if (bytes !== this.#bytes) this.charge(bytes - this.#bytes);
  }
}

/** What one batch of series may take of a read's memory limit; 0 means that there is none. */
export function batchBytesOf(memoryMax = 0): number {
  return Math.ceil(Math.min(48 * 2 ** 20, memoryMax / 4 || Number.POSITIVE_INFINITY));
}

/** The memory of one attempt to read a batch. `charge` throws BatchTooLargeError above `bytesMax`. */
export class BatchMemory {
  readonly #scope: MemoryScope;
  readonly #bytesMax: number;
  #isReleased = false;
  peakBytes = 0;

  constructor(parent: Charge, bytesMax: number = Number.POSITIVE_INFINITY) {
    this.#scope = new MemoryScope(parent);
    this.#bytesMax = bytesMax;
  }

  readonly charge: Charge = (bytes) => {
    this.peakBytes = Math.max(this.peakBytes, this.#scope.bytes + bytes);
    if (this.#isReleased || this.peakBytes > this.#bytesMax) {
      if (bytes < 0) return;
      throw new BatchTooLargeError();
    }
    this.#scope.charge(bytes);
  };

  /** Reads that are still under way end at their next charge. */
  release(): void {
    this.#isReleased = true;
    this.#scope.resize(0);
  }
}
