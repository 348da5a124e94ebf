/**
 * Nodes that a table has just taken a shard from. Until they have heard of that, or a second is over, they may answer queries by the
 * table from before, and so without what the shard's owner stores now: it acknowledges nothing before.
 */
import type { Clock, Timer } from '../base/index.ts';
import { tableValidMs } from '../shards/index.ts';
import type { ReplicaFrame } from './frames.ts';
import type { Delivery } from './peer_link.ts';

/** Pause before a node is asked again that has not heard of the table. */
const againMs = 20;

interface Parting {
  readonly epoch: number;
  readonly nodes: Set<string>;
  readonly over: Promise<void>;
  readonly end: () => void;
  readonly timer: Timer;
}

export class Partings {
  readonly #clock: Clock;
  readonly #send: (node: string, frame: ReplicaFrame, done: (delivery: Delivery) => void) => void;
  readonly #open = new Map<number, Parting>();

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
      parting.timer.cancel();
      if (this.#open.get(shard) === parting) this.#open.delete(shard);
      resolve();
    };
    const timer = this.#clock.after(tableValidMs, end);
    const parting: Parting = { epoch, nodes: new Set(nodes), over, end, timer };
    this.#open.set(shard, parting);
    for (const node of nodes) this.#ask(shard, parting, node);
  }

  /** Resolves when nobody can answer without what is stored now; undefined when nobody can anyway. */
  of(shard: number): Promise<void> | undefined {
    return this.#open.size === 0 ? undefined : this.#open.get(shard)?.over;
  }

  /** Whether the node is still to be heard of. */
  has(node: string): boolean {
    return [...this.#open.values()].some(({ nodes }) => nodes.has(node));
  }

  stop(): void {
    for (const { end } of this.#open.values()) end();
  }

  /** Who refuses what an owner sends in this epoch knows the table in which it is no replica. */
  #ask(shard: number, parting: Parting, node: string): void {
    const { epoch } = parting;
    const frame = { shard, epoch, stream: 0, kind: 'begin', dataEpoch: 0, bytes: new Uint8Array() } as const;
    this.#send(node, frame, (delivery) => {
      if (this.#open.get(shard) !== parting) return;
      if (delivery !== 'stale') {
        this.#clock.after(
          againMs,
          () => this.#open.get(shard) === parting && this.#ask(shard, parting, node),
        );
        return;
      }
      parting.nodes.delete(node);
      if (parting.nodes.size === 0) parting.end();
    });
  }
}
