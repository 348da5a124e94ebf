/**
 * Pauses incoming shard transfers before they fill the disk or the memory. The leader plans only replicas that fit, but
 * its sizes are estimates, and a handoff goes to the shard's owner whatever its size.
 */
import { isBalancingTo } from '../../cluster/index.ts';
import {
  type Clock,
  Entrance,
  type MemoryUse,
  type Problem,
  Problems,
  type Registry,
  reclaimRoomFor,
  type Ticket,
  unlimitedMemory,
} from '../../lib/base/index.ts';
import { type ClusterView, diskReserveBytes, type HostedShards } from '../shards/index.ts';

/** The class in which a transfer takes memory, and the multiple of the disk's reserve that it leaves free. */
const limits = {
  /** Starting needs more memory than continuing, so that a transfer that has begun can usually finish. */
  starting: { work: 'spare', reserves: 1.25 },
  /** No series is refused for the sake of a further replica. */
  continuing: { work: 'growth', reserves: 1.25 },
  /** A returning replica has the highest limits, because it gets only what it would have stored anyway. */
  catchingUp: { work: 'essential', reserves: 1.05 },
} as const;
/**
 * The status shows a refusal for this long. Senders retry sooner, so the problem stays for as long as a transfer is paused.
 * It ends at once if the leader gives the replica to another node.
 */
const shownMs = 30_000;

/** A part of a head is compressed, and its series share their labels. Stored, it takes up to this many times its size. */
const headExpansion = 32;
/** Less than the sender waits for the response. */
const waitMaxMs = 3_000;

interface Deps {
  readonly view: Pick<ClusterView, 'self' | 'table'>;
  readonly hosted: Pick<HostedShards, 'damage'>;
  readonly memory: MemoryUse | undefined;
  readonly layout: { readonly workers: number };
  readonly minFreeBytes?: number | undefined;
  readonly clock: Clock;
  readonly registry: Registry;
}

interface Refusal {
  readonly lacking: string;
  readonly atMs: number;
}

export class TransferGuard {
  readonly #deps: Deps;
  readonly #arrivals: Entrance;
  /** By shard, since the last message that was admitted. */
  readonly #refusals = new Map<number, Refusal>();

  constructor(deps: Deps) {
    this.#deps = deps;
    Problems.of(deps.registry).watch(() => this.#problems());
    const { clock, layout, memory = unlimitedMemory } = deps;
    const capacity = {
      get size(): number {
        return Math.max(1, reclaimRoomFor('growth', memory) / layout.workers);
      },
    };
    this.#arrivals = new Entrance({ clock, capacity });
  }

  /**
   * Reserves the memory for parts of a head until they are stored. Otherwise those of many shards would all be admitted
   * by the same reading. Rejects with OverloadError.
   */
  reserve(headBytes: number): Promise<Ticket> {
    return this.#arrivals.enter({ source: '', cost: headBytes * headExpansion }, waitMaxMs);
  }

  async admits(shard: number, stage: keyof typeof limits, bytes = 0): Promise<boolean> {
    const { hosted, memory, minFreeBytes = 0 } = this.#deps;
    if (memory !== undefined && reclaimRoomFor(limits[stage].work, memory) < bytes)
      return this.#refuse(shard, 'memory');
    const space = await hosted.damage.stores[0]?.integrity.files.space();
    if (
      space &&
      space.freeBytes - bytes < limits[stage].reserves * diskReserveBytes(minFreeBytes, space.totalBytes)
    )
      return this.#refuse(shard, 'disk space');
    this.#refusals.clear();
    return true;
  }

  #refuse(shard: number, lacking: string): false {
    this.#refusals.set(shard, { lacking, atMs: this.#deps.clock.monotonicMs() });
    return false;
  }

  #problems(): Problem[] {
    const { clock, view } = this.#deps;
    const isPaused = ([shard, { atMs }]: [number, Refusal]): boolean => {
      const { owner, replicas = [] } = view.table.shards[shard] ?? {};
      return clock.monotonicMs() - atMs <= shownMs && [owner, ...replicas].includes(view.self);
    };
    const paused = [...this.#refusals].filter(isPaused);
    const refusal = paused[0]?.[1];
    if (refusal === undefined) return [];
    const message = `The node has too little ${refusal.lacking} for the shards that are being transferred to it, so the transfers are paused`;
    // A shard that only moves keeps all its replicas meanwhile.
    const isForBalance = paused.every(([shard]) => isBalancingTo(view.table.shards[shard], view.self));
    return [{ code: 'replicas_refused', severity: isForBalance ? 'note' : 'error', message }];
  }
}
