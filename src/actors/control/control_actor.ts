/**
 * Handles the workers' requests to the control thread: connecting the channel, and reporting to the Raft group.
 * Mailbox: 8192 messages, since every worker sends here.
 */

import type { Split } from '../../lib/model/index.ts';
import { type Pipe, portPipe, splice } from '../../lib/rpc/index.ts';
import type { ActorProps, Behavior } from '../../lib/runtime/index.ts';
import { settle } from '../../lib/runtime/index.ts';
import type { MoveBudget } from '../../storage/replication/index.ts';
import type { ControlMessage } from '../../storage/shards/index.ts';
import type { LocalWorkers } from './local_workers.ts';

export type SyncChange = Omit<Extract<ControlMessage, { type: 'changeInSync' }>, 'type' | 'replyTo'>;

/** Calls to other nodes. */
export interface Peers {
  readonly self: string;
  /** A pipe through the node's cluster port to its worker with the shard. Throws if the node is unknown. */
  pipeTo(nodeId: string, shard: number): Pipe;
  /** Resolves if the node's control thread responds. */
  ping(nodeId: string): Promise<unknown>;
  /** Persists that this node stores data for an owner without a quorum. */
  noteUnlisted(): Promise<void>;
  /** Reports to the Raft group that a node has shard data that the table does not list. Rejects unless committed. */
  foundData(shards: readonly number[], splits: number): Promise<void>;
  /** Makes the shard table follow splits that this node's stores have applied. */
  storedSplits(splits: readonly Split[]): void;
  /** Asks the Raft group to add a replica to the in-sync set, or to remove it. Rejects unless committed. */
  changeInSync(change: SyncChange): Promise<void>;
  /** Announces the port on which the worker with these stores accepts worker streams. */
  listenerOpened(stores: readonly number[], port: number): Promise<void>;
  /**
   * Reports to the Raft group that this node's data of the shards has reached their owners. Rejects unless committed.
   */
  handedOver(shards: readonly number[], epochs: readonly number[]): Promise<void>;
}

const controlMailboxMax = 8192;

class ControlBehavior implements Behavior<ControlMessage> {
  readonly #workers: LocalWorkers;
  readonly #peers: Peers;
  readonly #moves: Pick<MoveBudget, 'take'>;

  constructor(workers: LocalWorkers, peers: Peers, moves: Pick<MoveBudget, 'take'>) {
    this.#moves = moves;
    this.#workers = workers;
    this.#peers = peers;
  }

  receive(message: ControlMessage): void {
    switch (message.type) {
      case 'connect':
        settle(this.#connect(message), message.replyTo);
        break;
      case 'ping':
        settle(this.#peers.ping(message.nodeId), message.replyTo);
        break;
      case 'noteUnlisted':
        settle(this.#peers.noteUnlisted(), message.replyTo);
        break;
      case 'foundData':
        settle(this.#peers.foundData(message.shards, message.splits), message.replyTo);
        break;
      case 'storedSplits':
        this.#peers.storedSplits(message.splits);
        break;
      case 'changeInSync':
        settle(this.#peers.changeInSync(message), message.replyTo);
        break;
      case 'mayMove':
        settle(this.#moves.take(message.bytes, message.copies), message.replyTo);
        break;
      case 'listenerOpened':
        settle(this.#peers.listenerOpened(message.stores, message.port), message.replyTo);
        break;
      case 'handedOver':
        settle(this.#peers.handedOver(message.shards, message.epochs), message.replyTo);
        break;
    }
  }

  /** A sibling gets the port itself. Packets for another node are relayed. */
  async #connect({ nodeId, shard, port }: Extract<ControlMessage, { type: 'connect' }>): Promise<void> {
    if (nodeId === this.#peers.self) await this.#workers.accept(shard, port);
    else splice(this.#peers.pipeTo(nodeId, shard), portPipe(port));
  }
}

const unlimited: Pick<MoveBudget, 'take'> = { take: () => Promise.resolve() };

export function controlProps(
  workers: LocalWorkers,
  peers: Peers,
  moves: Pick<MoveBudget, 'take'> = unlimited,
): ActorProps<ControlMessage> {
  return {
    kind: 'control',
    create: () => new ControlBehavior(workers, peers, moves),
    mailboxMax: controlMailboxMax,
  };
}
