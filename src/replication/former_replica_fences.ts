/**
 * Fences the former replicas of a moved shard. Until they have the new table, or a second has passed, they may serve
 * queries without the new owner's writes, so the owner acknowledges nothing.
 */
import type { Clock, Timer } from '../base/index.ts';
import { tableValidMs } from '../shards/index.ts';
import type { ReplicaFrame } from './frames.ts';
import type { Delivery } from './peer_link.ts';

/** Pause before a node without the new table is probed again. */
const againMs = 20;

interface FormerReplicaFence {
  readonly epoch: number;
  readonly nodes: Set<string>;
  readonly over: Promise<void>;
  readonly end: () => void;
  readonly timer: Timer;
}

export class FormerReplicaFences {
  readonly #clock: Clock;
  readonly #send: (node: string, frame: ReplicaFrame, done: (delivery: Delivery) => void) => void;
  readonly #open = new Map<number, FormerReplicaFence>();

  constructor(
    clock: Clock,
    send: (node: string, frame: ReplicaFrame, done: (delivery: Delivery) => void) => void,
  ) {
    this.#clock = clock;
    this.#send = send;
  }

  /** These nodes had the shard, which this one owns in that epoch. */
  begin(shard: number, epoch: number, nodes: readonly string[]): void {
    this.#open.get(shard)?.end();
    const { promise: over, resolve } = Promise.withResolvers<void>();
    const end = (): void => {
      fence.timer.cancel();
      if (this.#open.get(shard) === fence) this.#open.delete(shard);
      resolve();
    };
    const timer = this.#clock.after(tableValidMs, end);
    const fence: FormerReplicaFence = { epoch, nodes: new Set(nodes), over, end, timer };
    this.#open.set(shard, fence);
    for (const node of nodes) this.#ask(shard, fence, node);
  }

  /** Resolves once no former replica can serve reads under the old table. Undefined if none is pending. */
  of(shard: number): Promise<void> | undefined {
    return this.#open.size === 0 ? undefined : this.#open.get(shard)?.over;
  }

  /** Whether a probe of the node is pending. */
  has(node: string): boolean {
    return [...this.#open.values()].some(({ nodes }) => nodes.has(node));
  }

  stop(): void {
    for (const { end } of this.#open.values()) end();
  }

  /** A node that refuses the owner's frames in this epoch has the table in which it is not a replica. */
  #ask(shard: number, fence: FormerReplicaFence, node: string): void {
    const { epoch } = fence;
    const frame = { shard, epoch, stream: 0, kind: 'begin', dataEpoch: 0, bytes: new Uint8Array() } as const;
    this.#send(node, frame, (delivery) => {
      if (this.#open.get(shard) !== fence) return;
      if (delivery !== 'stale') {
        this.#clock.after(againMs, () => this.#open.get(shard) === fence && this.#ask(shard, fence, node));
        return;
      }
      fence.nodes.delete(node);
      if (fence.nodes.size === 0) fence.end();
    });
  }
}
