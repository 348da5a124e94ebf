/**
 * Handles the workers' requests to the control thread: forwarding a batch to a shard's owner, executing a payload on
 * a node, and reporting handoffs to the Raft group. It does not read payloads. Mailbox: 8192 messages, since every
 * worker sends here; when it is full, the router retries and queries fail.
 */
import { CodedError } from '../../base/index.ts';
import type { ShardTable } from '../../cluster/index.ts';
import type { MoveBudget } from '../../replication/index.ts';
import type { ActorProps, Behavior } from '../../runtime/index.ts';
import { settle } from '../../runtime/index.ts';
import type { ControlMessage } from '../../shards/index.ts';
import { actorErrorCodes } from '../../shards/index.ts';
import { noTracer, type Span, type Tracer, traced } from '../../tracing/index.ts';
import type { AppendOutcome } from '../../tsdb/index.ts';
import type { LocalWorkers, ShardExecution, ShardWrite } from './local_workers.ts';

export type SyncChange = Omit<Extract<ControlMessage, { type: 'changeInSync' }>, 'type' | 'replyTo'>;

/** Calls to other nodes. */
export interface Peers {
  readonly self: string;
  table(): ShardTable;
  write(nodeId: string, write: ShardWrite, deadlineMs: number): Promise<AppendOutcome>;
  execute(nodeId: string, execution: ShardExecution): Promise<Uint8Array[]>;
  /** Sends frames of shards that this node owns to their replicas. */
  copy(
    nodeId: string,
    shards: readonly number[],
    frames: Uint8Array,
    deadlineMs: number,
  ): Promise<readonly Uint8Array[]>;
  /** Reports to the Raft group that a node has shard data that the table does not list. Rejects unless committed. */
  foundData(shards: readonly number[], nodeId?: string): Promise<void>;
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
  readonly #tracer: Tracer;
  readonly #moves: Pick<MoveBudget, 'take'>;
  /** Requests in flight. */
  readonly #fetches = new Map<string, AbortController>();

  constructor(workers: LocalWorkers, peers: Peers, tracer: Tracer, moves: Pick<MoveBudget, 'take'>) {
    this.#moves = moves;
    this.#tracer = tracer;
    this.#workers = workers;
    this.#peers = peers;
  }

  receive(message: ControlMessage): void {
    switch (message.type) {
      case 'route':
        settle(this.#route(message, message.deadlineMs), message.replyTo);
        break;
      case 'copy': {
        const { nodeId, shards, frames, deadlineMs } = message;
        settle(this.#peers.copy(nodeId, shards, frames, deadlineMs), message.replyTo);
        break;
      }
      case 'fetch':
        settle(this.#fetch(message), message.replyTo, largeBuffers);
        break;
      case 'cancelFetch':
        this.#fetches.get(message.id)?.abort(new CodedError('canceled', 'the request was cancelled'));
        break;
      case 'foundData':
        settle(this.#peers.foundData(message.shards, message.nodeId), message.replyTo);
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

  async #route(write: ShardWrite, deadlineMs: number): Promise<AppendOutcome> {
    const owner = this.#peers.table().shards[write.shard]?.owner ?? '';
    if (owner === '')
      throw new CodedError(actorErrorCodes.unavailable, `shard ${write.shard} has no owner yet`);
    return owner === this.#peers.self
      ? this.#workers.append(write, deadlineMs)
      : this.#peers.write(owner, write, deadlineMs);
  }

  /** Undefined if the request is not part of a traced query. */
  #beginSpan({
    nodeId,
    kind,
    shards,
    traceparent,
  }: Extract<ControlMessage, { type: 'fetch' }>): Span | undefined {
    if (traceparent === undefined) return undefined;
    const attributes = {
      'torchring.node': nodeId,
      'torchring.part': kind,
      'torchring.shards': shards.length,
    };
    return this.#tracer.beginPart(`ask ${nodeId}`, 'client', traceparent, attributes);
  }

  async #fetch(message: Extract<ControlMessage, { type: 'fetch' }>): Promise<Uint8Array[]> {
    const { id, nodeId, kind, shards, payload, deadlineMs, isReplaceable = false } = message;
    const abort = new AbortController();
    this.#fetches.set(id, abort);
    const span = this.#beginSpan(message);
    const execution = {
      ...{ kind, shards, payload, deadlineMs, isReplaceable, signal: abort.signal },
      ...(span === undefined ? {} : { traceparent: span.traceparent }),
    };
    try {
      return await traced(span, () =>
        nodeId === this.#peers.self
          ? this.#workers.execute(execution)
          : this.#peers.execute(nodeId, execution),
      );
    } finally {
      this.#fetches.delete(id);
    }
  }
}

/** Smaller buffers are copied as fast as they are transferred. */
const movedBytesMin = 64 << 10;

const largeBuffers = (responses: readonly Uint8Array[]): ArrayBuffer[] =>
  responses.flatMap(({ buffer, byteLength }) =>
    buffer instanceof ArrayBuffer && byteLength >= movedBytesMin && byteLength === buffer.byteLength
      ? buffer
      : [],
  );

const unlimited: Pick<MoveBudget, 'take'> = { take: () => Promise.resolve() };

export function controlProps(
  workers: LocalWorkers,
  peers: Peers,
  tracer: Tracer = noTracer,
  moves: Pick<MoveBudget, 'take'> = unlimited,
): ActorProps<ControlMessage> {
  return {
    kind: 'control',
    create: () => new ControlBehavior(workers, peers, tracer, moves),
    mailboxMax: controlMailboxMax,
  };
}
