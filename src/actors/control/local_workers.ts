/** The shard workers of this node as the control thread addresses them: by shard, in turn, or all. */
import { CodedError } from '../../base/index.ts';
import { hashMod, xxHash64Words } from '../../model/index.ts';
import { compareKind } from '../../replication/index.ts';
import type { ActorRef } from '../../runtime/index.ts';
import { actorErrorCodes, type StoreLayout, workerOfShard } from '../../shards/index.ts';
import type { AppendOutcome } from '../../tsdb/index.ts';
import type { WorkerMessage } from '../worker/messages.ts';

export interface ShardWrite {
  readonly shard: number;
  /** The epoch under which handed-off data was stored; 0 for other writes. */
  readonly epoch: number;
  readonly bypassOutOfOrder: boolean;
  readonly batch: Uint8Array;
  /** The table version that introduced the placement rules used to choose the shard; 0 if there are none. */
  readonly placedSince: number;
  /** The write will be acknowledged to a client as durable. */
  readonly isPromised: boolean;
}

export interface ShardExecution {
  readonly kind: string;
  readonly shards: readonly number[];
  readonly payload: Uint8Array;
  readonly deadlineMs: number;
  /** Aborted when the caller no longer waits for the results. */
  readonly signal: AbortSignal;
  /** Another replica can serve the request if this node hangs. Default false. */
  readonly isReplaceable?: boolean;
  /** The span that it belongs to; absent: it is not traced. */
  readonly traceparent?: string;
}

/** The shard's owner retries after this. */
const copyDeadlineMs = 5_000;
const compareDeadlineMs = 20_000;
/** Requests for partial aggregates; those of one request can be merged. */
const partialKind = 'partial';
/** Smaller results are merged by the caller faster than they can be sent to another thread. */
const combinedBytesMin = 64 << 10;
/** Time that a worker may take beyond its deadline. */
const marginMs = 250;

export class LocalWorkers {
  readonly #layout: StoreLayout;
  readonly #refs: (ActorRef<WorkerMessage> | undefined)[];
  #turn = 0;
  #lastExecution = 0;

  constructor(layout: StoreLayout) {
    this.#layout = layout;
    this.#refs = Array.from({ length: layout.workers }, () => undefined);
  }

  get layout(): StoreLayout {
    return this.#layout;
  }

  /** A worker has started or restarted, or is down. */
  set(index: number, ref: ActorRef<WorkerMessage> | undefined): void {
    this.#refs[index] = ref;
  }

  /** Throws `shard_unavailable` while the worker restarts. */
  get(index: number): ActorRef<WorkerMessage> {
    const ref = this.#refs[index];
    if (ref === undefined) {
      throw new CodedError(actorErrorCodes.unavailable, `worker ${index} of this node is starting`);
    }
    return ref;
  }

  /** Undefined while the worker restarts. */
  at(index: number): ActorRef<WorkerMessage> | undefined {
    return this.#refs[index];
  }

  get running(): readonly ActorRef<WorkerMessage>[] {
    return this.#refs.filter((ref) => ref !== undefined);
  }

  get isComplete(): boolean {
    return this.#refs.every((ref) => ref !== undefined);
  }

  /** Workers in turn, for work that any of them can do. */
  next(): ActorRef<WorkerMessage> {
    if (this.#refs.length === 0) {
      throw new CodedError(
        actorErrorCodes.unavailable,
        'this node is a witness and stores no data; query another node',
      );
    }
    for (let i = 0; i < this.#refs.length; i++) {
      this.#turn = (this.#turn + 1) % this.#refs.length;
      const ref = this.#refs[this.#turn];
      if (ref !== undefined) return ref;
    }
    throw new CodedError(actorErrorCodes.unavailable, 'all workers of this node are starting');
  }

  /** The same worker for the same text, as long as it runs. */
  nextFor(text: string): ActorRef<WorkerMessage> {
    return this.#refs[hashMod(xxHash64Words([text]), this.#refs.length)] ?? this.next();
  }

  /** Rejects with `not_owner`, `shard_unavailable`, or the store's error. */
  async append(write: ShardWrite, deadlineMs: number): Promise<AppendOutcome> {
    const { shard, epoch, bypassOutOfOrder, batch, placedSince, isPromised } = write;
    return this.get(workerOfShard(shard, this.#layout)).ask<AppendOutcome>(
      (replyTo) => ({
        type: 'append',
        shard,
        epoch,
        bypassOutOfOrder,
        batch,
        placedSince,
        isPromised,
        replyTo,
      }),
      deadlineMs,
    );
  }

  /** Applies frames from the shards' owners. Returns one response per worker that has any of the shards. */
  copy(shards: readonly number[], frames: Uint8Array): Promise<Uint8Array[]> {
    const ask = (worker: ActorRef<WorkerMessage>): Promise<Uint8Array> =>
      worker.ask((replyTo) => ({ type: 'replicate', payload: frames, replyTo }), copyDeadlineMs);
    return Promise.all(this.#holdersOf(shards).map(ask));
  }

  #holdersOf(shards: readonly number[]): ActorRef<WorkerMessage>[] {
    const indexes = new Set(shards.map((shard) => workerOfShard(shard, this.#layout)));
    return Array.from(indexes, (index) => this.get(index));
  }

  /** Executes for another node. Large partial results of one aggregation are merged before they are sent. */
  async executeForPeer(execution: ShardExecution): Promise<Uint8Array[]> {
    const answers = await this.execute(execution);
    const bytes = answers.reduce((sum, { length }) => sum + length, 0);
    if (execution.kind !== partialKind || answers.length < 2 || bytes < combinedBytesMin) return answers;
    const combined = this.next().ask<Uint8Array<ArrayBuffer>>(
      (replyTo) => ({ type: 'combine', answers, replyTo }),
      execution.deadlineMs + marginMs,
      answers.flatMap(({ buffer }) => (buffer instanceof ArrayBuffer ? buffer : [])),
    );
    return [await combined];
  }

  /** Returns one result per worker that has any of the shards. Rejects if any of them does not respond. */
  execute({ kind, shards, payload, deadlineMs, signal }: ShardExecution): Promise<Uint8Array[]> {
    if (kind === compareKind) {
      const ask = (worker: ActorRef<WorkerMessage>): Promise<Uint8Array> =>
        worker.ask((replyTo) => ({ type: 'compare', payload, replyTo }), compareDeadlineMs);
      return Promise.all(this.#holdersOf(shards).map(ask));
    }
    const byWorker = Map.groupBy(shards, (shard) => workerOfShard(shard, this.#layout));
    return Promise.all(
      [...byWorker].map(async ([index, own]) => {
        signal.throwIfAborted();
        const worker = this.get(index);
        const id = ++this.#lastExecution;
        const cancel = (): void => {
          worker.tell({ type: 'cancelExecute', id });
        };
        signal.addEventListener('abort', cancel, { once: true });
        try {
          return await worker.ask<Uint8Array>(
            (replyTo) => ({ type: 'execute', id, shards: own, payload, deadlineMs, replyTo }),
            deadlineMs + marginMs,
          );
        } finally {
          signal.removeEventListener('abort', cancel);
        }
      }),
    );
  }
}
