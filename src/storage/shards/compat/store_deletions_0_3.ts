/** A worker's part in the deletions that a cluster of version 0.3 left behind, which have no number and so no place among the writes. */
import type { Clock } from '../../../lib/base/index.ts';
import type { Deletion } from '../known_deletions.ts';
import type { GuardedStore } from '../store_damage.ts';

/** The latest deletions that are remembered beside each store. */
const deletionsMax = 100;

export class StoreDeletions03 {
  readonly #stores: readonly GuardedStore[];
  readonly #clock: Clock;
  #running = 0;
  #deletedAtMs = Number.NEGATIVE_INFINITY;
  #remembering: Promise<void> = Promise.resolve();

  constructor(stores: readonly GuardedStore[], clock: Clock) {
    this.#stores = stores;
    this.#clock = clock;
  }

  /** When series were last being deleted, on the monotonic clock. Anti-entropy pauses after that. */
  get deletedAtMs(): number {
    return this.#running > 0 ? this.#clock.monotonicMs() : this.#deletedAtMs;
  }

  async run(deletion: Deletion, apply: () => Promise<void>): Promise<void> {
    this.#running++;
    try {
      await apply();
    } finally {
      this.#running--;
      this.#deletedAtMs = this.#clock.monotonicMs();
    }
    await this.#remember(deletion);
  }

  /** Keeps a deletion outside the stores, so that it can be repeated if damage undoes it. */
  #remember({ selectors, fromMs, toMs }: Deletion): Promise<void> {
    const deletion = {
      selectors,
      fromMs: Math.max(fromMs, 0),
      toMs: Math.min(toMs, Math.ceil(this.#clock.nowMs())),
    };
    const write = async (): Promise<void> => {
      for (const { files } of this.#stores.map(({ integrity }) => integrity)) {
        const earlier = (await files.readNote('deletions')) ?? [];
        await files.writeNote('deletions', [...earlier, deletion].slice(-deletionsMax));
      }
    };
    if (deletion.fromMs > deletion.toMs) return Promise.resolve();
    this.#remembering = this.#remembering.then(write, write);
    return this.#remembering;
  }
}
