/** Gives the import threads of a node their memory from its account. With little room they use small buffers, and take turns. */
import { type Clock, delay, type MemoryUse, reclaimRoomFor } from '../../lib/base/index.ts';

const mebibyte = 2 ** 20;
/** A thread takes this much before it has read anything. */
const threadBytes = 24 * mebibyte;
/** With this much room, the threads' buffers have their usual size. It includes garbage, and the workers' part of a transfer. */
const ampleBytes = 1024 * mebibyte;
const shareMin = 1 / 32;
const pause = { stepMs: 100, stepsMax: 20 } as const;

export class ImportMemory {
  readonly #account: MemoryUse;
  readonly #clock: Clock;
  /** The threads that run, and read all series. */
  readonly #bulk = new Set<object>();

  constructor(account: MemoryUse, clock: Clock) {
    this.#account = account;
    this.#clock = clock;
  }

  /** The share of their usual size that the buffers of a task get, if it starts now. */
  get share(): number {
    return Math.min(1, Math.max(shareMin, reclaimRoomFor('queries', this.#account) / ampleBytes));
  }

  /** Whether a thread that reads all series must let another one end first. */
  get isTaken(): boolean {
    return this.#bulk.size > 0 && reclaimRoomFor('queries', this.#account) < ampleBytes / 4;
  }

  /** Throws if such a thread does not fit. */
  assertRoom(): void {
    if (reclaimRoomFor('essential', this.#account) < threadBytes)
      throw new Error('the importing node has too little free memory; raise its memory limit or add nodes');
  }

  take(thread: object): void {
    this.#bulk.add(thread);
  }

  release(thread: object): void {
    this.#bulk.delete(thread);
  }

  /** Delays a transfer while new series would be refused, so that the garbage of earlier ones is collected first. */
  async pause(): Promise<void> {
    for (let i = 0; i < pause.stepsMax && reclaimRoomFor('series', this.#account) <= 0; i++)
      await delay(this.#clock, pause.stepMs);
  }

  /** Resolves when `isTaken` is worth asking again. */
  turn(): Promise<void> {
    return delay(this.#clock, pause.stepMs);
  }
}
