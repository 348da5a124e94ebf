/** The owner's side of a block handoff. Like a record, a block is acknowledged once all awaited replicas have it. */
import type { Clock } from '../base/index.ts';
import type { ClusterView, HostedShards } from '../shards/index.ts';
import type { BlockCopy } from '../tsdb/index.ts';
import { ArrivingBlocks } from './arriving_blocks.ts';
import type { FrameStatus, ReplicaFrame } from './frames.ts';

/** How long another node's handoff waits for a silent sender. */
const turnMs = 10_000;

export type HandedFrames = readonly [ReplicaFrame, ...ReplicaFrame[]];

/** Whether these frames are a handoff, as opposed to replication from an owner. */
export function areHandedOver(frames: readonly ReplicaFrame[]): frames is HandedFrames {
  return frames[0]?.kind === 'handOver';
}

interface Deps {
  readonly clock: Clock;
  /** See Replication. */
  readonly passOn: (shard: number, copy: BlockCopy, isStored: boolean) => Promise<void>;
  /** Reports why a block was not accepted. */
  readonly onFailure: (shard: number, error: unknown) => void;
}

export class HandedBlocks {
  readonly #view: ClusterView;
  readonly #hosted: Pick<HostedShards, 'host'>;
  readonly #deps: Deps;
  readonly #arriving: ArrivingBlocks;
  /** By shard, the incoming block once other replicas have it. */
  readonly #passed = new Map<number, BlockCopy>();

  constructor(view: ClusterView, hosted: Pick<HostedShards, 'host'>, deps: Deps) {
    this.#view = view;
    this.#hosted = hosted;
    this.#deps = deps;
    this.#arriving = new ArrivingBlocks(deps.clock, turnMs, deps.onFailure);
  }

  /** Takes frames of a shard that begin with `handOver`. */
  async take([{ dataEpoch: placedSince }, ...frames]: HandedFrames): Promise<FrameStatus> {
    let status: FrameStatus = 'ok';
    for (const frame of frames) status = await this.#take(frame, placedSince);
    return status;
  }

  async #take(frame: ReplicaFrame, placedSince: number): Promise<FrameStatus> {
    const { shard } = frame;
    if (!this.#isOwner(frame)) return 'stale';
    // Queries with this node's table would treat series as complete that now span two shards.
    if (this.#view.isProvisional || placedSince > this.#view.placedSince) return 'failed';
    const { store } = await this.#hosted.host(shard);
    const passOn = async (copy: BlockCopy): Promise<void> => {
      await this.#deps.passOn(shard, copy, false);
      this.#passed.set(shard, copy);
    };
    const status = await this.#arriving.take(frame, {
      hasBlock: (head) => store.hasBlock(head),
      receiveBlock: (head) => store.receiveBlock(head, passOn),
    });
    const passed = this.#passed.get(shard);
    this.#passed.delete(shard);
    if (passed !== undefined && status === 'ok') await this.#deps.passOn(shard, passed, true);
    // A block accepted as a former owner, or without replicas, does not count.
    if (!this.#isOwner(frame)) return 'stale';
    return this.#view.isProvisional ? 'failed' : status;
  }

  #isOwner({ shard, epoch }: ReplicaFrame): boolean {
    return this.#view.owns(shard) && this.#view.table.shards[shard]?.epoch === epoch;
  }
}
