/**
 * The memory that one read has reserved in one worker. A read reserves bytes before it allocates them, and keeps the
 * reservation until its response has left the worker.
 */
import { type Clock, delay } from '../base/index.ts';
import { NodeMemoryError, QueryError } from './errors.ts';

/** `queries` means that a rule would fit once the running queries have given their memory back. */
export type MemoryRefusal = 'full' | 'queries';

/** Who asks for memory. `new alerts` stay in memory after the evaluation that made them. */
export type MemoryUser = 'query' | 'rule' | 'new alerts';

/** The node's side of all reservations. */
export interface NodeMemory {
  /** Adds to the bytes that are reserved but not allocated yet, which the resident memory does not show. */
  addPending(bytes: number): void;
  /** Adds to the bytes that queries hold. */
  addHeld(bytes: number): void;
  /** Whether a read must do without `bytes`, which it has already added to the pending bytes. */
  refusal(bytes: number, user: MemoryUser): MemoryRefusal | undefined;
}

/** A read below this size always runs. A larger one reserves at least this much more each time it grows. */
export const grantBytes: number = 2 * 1024 * 1024;

export class Reservation {
  readonly #node: NodeMemory | undefined;
  readonly #user: MemoryUser;
  #heldBytes = 0;
  /** The latest grant. The read has allocated the earlier ones. */
  #grantedBytes = 0;
  /** Responses of other workers that are still arriving. */
  #arrivingBytes = 0;
  #isReleased = false;

  /** Without a node, every request is granted. */
  constructor(node: NodeMemory | undefined, user: MemoryUser) {
    this.#node = node;
    this.#user = user;
  }

  /** Reserves bytes that the read allocates next. Throws NodeMemoryError. After `release`, it only checks that they fit. */
  take(bytes: number): void {
    this.settle();
    if (this.#reserve(bytes)) this.#grantedBytes = bytes;
  }

  /** Like `take`, for a single buffer. A small one is always granted. */
  takeBuffer(bytes: number): void {
    if (bytes > grantBytes) this.take(bytes);
  }

  /** Like `takeBuffer`, for a buffer that fills while the read does other work. Call the result once it is full. */
  expect(bytes: number): () => void {
    if (bytes <= grantBytes || !this.#reserve(bytes)) return () => undefined;
    this.#arrivingBytes += bytes;
    return () => {
      if (this.#isReleased) return;
      this.#arrivingBytes -= bytes;
      this.#node?.addPending(-bytes);
      this.giveBack(bytes);
    };
  }

  /** Says that the read has allocated what it was granted. */
  settle(): void {
    if (this.#grantedBytes > 0) this.#node?.addPending(-this.#grantedBytes);
    this.#grantedBytes = 0;
  }

  /** Adds bytes that the read allocated while it was still small. */
  adopt(bytes: number): void {
    if (!this.#isReleased) this.#hold(bytes);
  }

  giveBack(bytes: number): void {
    this.#hold(-Math.min(bytes, this.#heldBytes));
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.settle();
    if (this.#arrivingBytes > 0) this.#node?.addPending(-this.#arrivingBytes);
    this.giveBack(this.#heldBytes);
  }

  /** Returns whether the bytes stay pending. They are added first, so that of two workers that ask at once, one sees the other. */
  #reserve(bytes: number): boolean {
    const node = this.#node;
    if (node === undefined) return false;
    node.addPending(bytes);
    const refusal = node.refusal(bytes, this.#user);
    if (refusal === undefined && !this.#isReleased) {
      this.#hold(bytes);
      return true;
    }
    node.addPending(-bytes);
    if (refusal !== undefined) throw new NodeMemoryError(refusal === 'queries');
    return false;
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes;
    if (bytes !== 0 && this.#user === 'query') this.#node?.addHeld(bytes);
  }
}

/** Queries in other workers and nodes notice within a second that they must give way. */
const giveWayMs = [500, 1_500];

/** Runs a rule's work. If it is refused memory that queries hold, it is tried twice more while they give that back. */
export async function onceQueriesGiveWay<T>(
  clock: Clock,
  signal: AbortSignal,
  work: () => T | Promise<T>,
): Promise<T> {
  for (const pauseMs of giveWayMs) {
    try {
      return await work();
    } catch (error) {
      const refusal = error instanceof QueryError ? error : (error as Error | undefined)?.cause;
      if (!(refusal instanceof QueryError && refusal.isBehindQueries)) throw error;
    }
    await delay(clock, pauseMs, signal);
  }
  return work();
}
