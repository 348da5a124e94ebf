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
  /** Under which handed-over data was stored; 0 for any other. */
  readonly epoch: number;
  readonly bypassOutOfOrder: boolean;
  readonly batch: Uint8Array;
  /** The version of the table that brought the placement rules by which the shard was chosen, 0: none. */
  readonly placedSince: number;
  /** Somebody will be told that the samples are safe. */
  readonly isPromised: boolean;
}

export interface ShardExecution {
  readonly kind: string;
  readonly shards: readonly number[];
  readonly payload: Uint8Array;
  readonly deadlineMs: number;
  /** Aborted when nobody waits for the answers any more. */
  readonly signal: AbortSignal;
  /** Others can do it, should the node hang. Default false. */
  readonly isReplaceable?: boolean;
  /** The span that it belongs to; absent: it is not traced. */
  readonly traceparent?: string;
}

/** The shard's owner asks again. */
const copyDeadlineMs = 5_000;
const compareDeadlineMs = 20_000;
/** Requests for partial aggregates; those of one request can be merged. */
const partialKind = 'partial';
/** Of smaller ones the way to another thread would take longer than who asks needs to merge them. */
const combinedBytesMin = 64 << 10;
/** What a worker may take beyond the deadline it was given. */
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

  /** A worker has started (again), or is away. */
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

  /** Rejects with `not_owner`, `shard_unavailable`, or what the store says. */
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

  /** Takes frames of these shards' owners; one answer per worker that has any of the shards. */
  copy(shards: readonly number[], frames: Uint8Array): Promise<Uint8Array[]> {
    const ask = (worker: ActorRef<WorkerMessage>): Promise<Uint8Array> =>
      worker.ask((replyTo) => ({ type: 'replicate', payload: frames, replyTo }), copyDeadlineMs);
    return Promise.all(this.#holdersOf(shards).map(ask));
  }

  #holdersOf(shards: readonly number[]): ActorRef<WorkerMessage>[] {
    const indexes = new Set(shards.map((shard) => workerOfShard(shard, this.#layout)));
    return Array.from(indexes, (index) => this.get(index));
  }

  /** The same for another node: large parts of one aggregation are put together before they travel. */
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

  /** One answer per worker that has any of the shards. Rejects as a whole when one of them doesn't answer. */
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
