/** The cluster as the control actor uses it. */
import type { Peers, SyncChange } from '../../actors/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';
import type { Split } from '../../lib/model/index.ts';
import { type Pipe, requestKinds } from '../../lib/rpc/index.ts';
import { type StoreLayout, storeCycle } from '../../storage/shards/index.ts';

const pingDeadlineMs = 1_000;

export class ClusterPeers implements Peers {
  readonly #cluster: ClusterNode;
  /** By store; 0 until the worker that has it listens. */
  readonly #streamPorts: number[];
  readonly #layout: StoreLayout;
  #announced = '';

  constructor(cluster: ClusterNode, layout: StoreLayout) {
    this.#streamPorts = Array.from({ length: layout.stores }, () => 0);
    this.#layout = layout;
    this.#cluster = cluster;
  }

  get self(): string {
    return this.#cluster.nodeId;
  }

  pipeTo(nodeId: string, shard: number): Pipe {
    return this.#cluster.client(nodeId).pipeTo(shard);
  }

  async ping(nodeId: string): Promise<unknown> {
    return this.#cluster.client(nodeId).request({ kind: requestKinds.ping, deadlineMs: pingDeadlineMs });
  }

  noteUnlisted(): Promise<void> {
    return this.#cluster.noteShared();
  }

  foundData(shards: readonly number[], splits: number): Promise<void> {
    return this.#cluster.propose({ kind: 'holderFound', nodeId: this.self, shards, splits });
  }

  storedSplits(splits: readonly Split[]): void {
    this.#cluster.splits.learn(splits);
  }

  changeInSync({ nodeId, isInSync, shards, epochs, version }: SyncChange): Promise<void> {
    return this.#cluster.changeInSync(nodeId, isInSync, shards, epochs, version);
  }

  listenerOpened(stores: readonly number[], port: number): Promise<void> {
    for (const store of stores) this.#streamPorts[store] = port;
    this.announcePorts();
    return Promise.resolve();
  }

  /** Waits until all workers listen, because each announcement is gossiped to all members. A split may change the list. */
  announcePorts(): void {
    if (this.#streamPorts.includes(0)) return;
    const ports = storeCycle(this.#layout).map((store) => this.#streamPorts[store] ?? 0);
    if (ports.join() === this.#announced) return;
    this.#announced = ports.join();
    this.#cluster.setStreamPorts(ports);
  }

  async handedOver(shards: readonly number[], epochs: readonly number[]): Promise<void> {
    for (const [i, shard] of shards.entries()) {
      await this.#cluster.holderDone(shard, epochs[i] ?? 0, this.self);
    }
  }
}
