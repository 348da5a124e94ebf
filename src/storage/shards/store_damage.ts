/** What the stores of one worker have lost to damage, by shard. */
import type { Clock } from '../../lib/base/index.ts';
import { graverFault, type ShardFault } from '../../lib/model/index.ts';
import {
  formatRange,
  type Loss,
  type ShardReader,
  type StoreDirectory,
  type StoreIntegrity,
  type TimeRange,
} from '../tsdb/index.ts';

/** The head holds up to three hours. */
const headSpanMs = 3 * 3_600_000;

export interface GuardedStore {
  readonly directory: StoreDirectory;
  readonly integrity: StoreIntegrity;
  /** All shards that can live in the store. */
  readonly shards: readonly number[];
  /** The WAL copies of a split that were unfinished when the store was opened. */
  readonly walCopies?: StoreDirectory['splitter']['record']['walCopies'];
}

export class StoreDamage {
  readonly stores: GuardedStore[] = [];
  /** Losses that no other replica is known to cover, and that are not among the cluster's gaps yet. */
  #uncovered = new Map<number, Loss[]>();

  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** To be called once the shards are open. */
  async assess(storeOf: (shard: number) => ShardReader | undefined): Promise<void> {
    const nowMs = this.#clock.nowMs();
    for (const { directory, integrity, shards, walCopies } of this.stores) {
      if (integrity.unassessed === undefined && integrity.request === undefined) continue;
      const oldest = shards.map((shard) => storeOf(shard)?.stats().minTimeMs ?? Number.POSITIVE_INFINITY);
      const oldestMs = oldest.some(Number.isFinite) ? Math.min(...oldest) : 0;
      const { minMs } = directory.headTimes();
      const oldestInHeadMs = Number.isFinite(minMs) ? minMs : nowMs - headSpanMs;
      await integrity.assess(shards, { oldestMs, oldestInHeadMs, nowMs }, walCopies);
    }
    this.refresh();
  }

  /** Extends the store's losses to the halves that a split of `from` shards is about to create. */
  async divide(directory: StoreDirectory, from: number): Promise<void> {
    const integrity = this.stores.find((store) => store.directory === directory)?.integrity;
    for (const incident of integrity?.incidents ?? []) {
      if (incident.losses === undefined) continue;
      const known = new Set(incident.losses.map(({ shard }) => shard));
      const ofParents = incident.losses.filter(({ shard }) => shard < from && !known.has(shard + from));
      incident.losses.push(...ofParents.map((loss) => ({ ...loss, shard: loss.shard + from })));
      await integrity?.save(incident);
    }
    this.refresh();
  }

  get losses(): Loss[] {
    return this.stores.flatMap(({ integrity }) => integrity.incidents.flatMap(({ losses = [] }) => losses));
  }

  /** To be called after the state of a loss has changed. */
  refresh(): void {
    const uncovered = this.stores
      .flatMap(({ integrity }) => integrity.incidents)
      .flatMap(({ gapId, losses = [] }) => (gapId === undefined ? losses : []))
      .filter(({ state }) => state === 'detected' || state === 'lost');
    this.#uncovered = Map.groupBy(uncovered, ({ shard }) => shard);
  }

  /** Adds to `faults` the shards for which a read of this range has to carry a warning. */
  explainLosses(
    shards: readonly number[],
    { fromMs, toMs }: TimeRange,
    faults: Map<number, ShardFault>,
  ): void {
    if (this.#uncovered.size === 0) return;
    const losses = shards
      .flatMap((shard) => this.#uncovered.get(shard) ?? [])
      .filter((loss) => loss.fromMs <= toMs && loss.toMs >= fromMs);
    if (losses.length === 0) return;
    const fault: ShardFault = {
      kind: 'lost',
      reason: `lost samples to disk damage (${formatRange(losses)})`,
    };
    for (const { shard } of losses) faults.set(shard, graverFault(faults.get(shard), fault));
  }
}
