/** Replays the WALs of a store's shards, a few at a time. If they do not fit into the memory, it flushes each after its replay. */
import {
  beginShrinking,
  type Clock,
  Entrance,
  type Logger,
  type MemoryUse,
  reclaimRoomFor,
} from '../../../../lib/base/index.ts';
import { isDiskTrouble } from '../../errors.ts';
import { ReplayLot } from './replay_lot.ts';

/** WALs read at once: they keep the disk busy, and each gathers its samples in 3 MB. */
const replaysMax = 4;

interface Replayed {
  replay(lot: ReplayLot): Promise<void>;
  flushEarly(nowMs: number): Promise<void>;
}

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly memory: MemoryUse;
}

export class Replays {
  readonly #deps: Deps;
  readonly #entrance: Entrance;
  /**
   * Shards that open together reuse the buffers in `#lots`. `#unflushed` lists those whose replayed samples are still
   * in the head.
   */
  #lots: ReplayLot[] = [];
  #unflushed: Replayed[] = [];
  #hasReplayed = false;
  #isShort = false;
  #isStarting = true;

  constructor(deps: Deps) {
    this.#deps = deps;
    // The first replay runs alone, because the size of a shard is not known yet. Later ones run in parallel only while
    // the spare memory is more than twice the memory in use.
    const size = (): number =>
      this.#hasReplayed && reclaimRoomFor('spare', deps.memory) > 2 * deps.memory.usedBytes ? replaysMax : 1;
    this.#entrance = new Entrance({
      clock: deps.clock,
      capacity: {
        get size() {
          return size();
        },
      },
    });
  }

  /** Shards that are opened from now on are new, or join a node that is running. */
  started(): void {
    this.#isStarting = false;
    this.#unflushed = [];
  }

  async replay(shard: Replayed): Promise<void> {
    await this.#entrance.pass({ source: '', cost: 1 }, Number.POSITIVE_INFINITY, undefined, async () => {
      const lot = this.#lots.pop() ?? new ReplayLot();
      await shard.replay(lot);
      this.#lots.push(lot);
      this.#hasReplayed = true;
      if (this.#isStarting) await this.#flushIfShort(shard);
    });
    if (this.#entrance.inside === 0) this.#lots = [];
  }

  async #flushIfShort(latest: Replayed): Promise<void> {
    const { clock, log, memory } = this.#deps;
    this.#unflushed.push(latest);
    if (!this.#isShort && reclaimRoomFor('spare', memory) > 0) return;
    if (!this.#isShort)
      log.warn(
        {},
        'The WAL does not fit into the memory limit; flushing each shard to blocks after its replay',
      );
    this.#isShort = true;
    for (const shard of this.#unflushed.splice(0)) {
      await shard.flushEarly(clock.nowMs()).catch((error: unknown) => {
        if (!isDiskTrouble(error)) throw error;
      });
      beginShrinking();
    }
  }
}
