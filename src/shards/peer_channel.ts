/**
 * How a worker reaches shards that it does not host, for writes, replication and queries. A request goes over the worker
 * stream to the peer's worker when one is usable, and through the control threads otherwise.
 */
import { randomUUID } from 'node:crypto';
import type { Clock } from '../base/index.ts';
import type { ActorRef } from '../runtime/index.ts';
import type { AppendOutcome } from '../tsdb/index.ts';
import type { ControlMessage } from './messages.ts';
import type { Neighbours } from './neighbours.ts';
import {
  decodeOutcome,
  encodeShardBatch,
  encodeShardsRequest,
  type ShardBatch,
  streamKinds,
  streamQueryMs,
} from './stream_messages.ts';

const storeDeadlineMs = 5_000;
/** The time that the control thread may take beyond the peer's own deadline. */
const marginMs = 500;

type WorkerStreams = Pick<Neighbours, 'streamTo' | 'streamsTo'>;
type Execution = Omit<Extract<ControlMessage, { type: 'fetch' }>, 'type' | 'id' | 'replyTo'>;

export class PeerChannel {
  readonly #control: ActorRef<ControlMessage>;
  readonly #clock: Clock;
  readonly #streams: WorkerStreams | undefined;

  constructor(control: ActorRef<ControlMessage>, clock: Clock, streams?: WorkerStreams) {
    this.#control = control;
    this.#clock = clock;
    this.#streams = streams;
  }

  /** Appends at the shard's owner. The batch is copied before this returns. After a rejection it may still be stored. */
  async append(owner: string, write: ShardBatch): Promise<AppendOutcome> {
    const stream = this.#streams?.streamTo(owner, write.shard);
    if (stream !== undefined)
      return decodeOutcome(await stream.ask(streamKinds.append, encodeShardBatch(write)));
    const batch = write.batch.slice();
    return this.#control.ask<AppendOutcome>(
      (replyTo) => ({ type: 'route', ...write, batch, deadlineMs: storeDeadlineMs, replyTo }),
      storeDeadlineMs * 2,
      [batch.buffer],
    );
  }

  /**
   * Sends replication frames to the workers that host their shards, and resolves with the encoded responses. `encode` may
   * reuse its buffer. Rejects when some frames may not have arrived.
   */
  async replicate<Frame extends { readonly shard: number }>(
    nodeId: string,
    frames: readonly Frame[],
    encode: (frames: readonly Frame[]) => Uint8Array,
  ): Promise<readonly Uint8Array[]> {
    const byStream = Map.groupBy(frames, ({ shard }) => this.#streams?.streamTo(nodeId, shard));
    const responses = Array.from(byStream, async ([stream, group]): Promise<readonly Uint8Array[]> => {
      const payload = encode(group);
      if (stream !== undefined) return [await stream.ask(streamKinds.copies, payload)];
      const shards = [...new Set(group.map(({ shard }) => shard))];
      const message = { nodeId, shards, frames: payload.slice(), deadlineMs: storeDeadlineMs };
      return this.#control.ask(
        (replyTo) => ({ type: 'copy', ...message, replyTo }),
        storeDeadlineMs + marginMs,
      );
    });
    return (await Promise.all(responses)).flat();
  }

  /** Executes part of a query. Worker streams have neither cancellation nor tracing, so only small untraced parts use them. */
  async execute(
    execution: Execution,
    { isSmall, signal }: { readonly isSmall: boolean; readonly signal: AbortSignal },
  ): Promise<readonly Uint8Array[]> {
    signal.throwIfAborted();
    const mayUseStreams = isSmall && execution.traceparent === undefined;
    const results = mayUseStreams ? await this.#executeOverStreams(execution) : undefined;
    return results ?? this.#executeThroughControl(execution, signal);
  }

  /** Undefined when a stream is missing, fails or is slow: a read can safely be repeated on the other path. */
  async #executeOverStreams({ nodeId, shards, payload }: Execution): Promise<Uint8Array[] | undefined> {
    const shares = this.#streams?.streamsTo(nodeId, shards);
    if (shares === undefined) return undefined;
    const results = shares.map((share) =>
      share.line.ask(streamKinds.execute, encodeShardsRequest({ shards: share.shards, payload })),
    );
    const timeout = Promise.withResolvers<undefined>();
    const timer = this.#clock.after(streamQueryMs, () => timeout.resolve(undefined));
    try {
      return await Promise.race([Promise.all(results), timeout.promise]);
    } catch {
      return undefined;
    } finally {
      timer.cancel();
    }
  }

  #executeThroughControl(execution: Execution, signal: AbortSignal): Promise<readonly Uint8Array[]> {
    signal.throwIfAborted();
    const id = randomUUID();
    const results = this.#control.ask<readonly Uint8Array[]>(
      (replyTo) => ({ type: 'fetch', id, ...execution, replyTo }),
      execution.deadlineMs + marginMs,
    );
    return new Promise((resolve, reject) => {
      const cancel = (): void => {
        this.#control.tell({ type: 'cancelFetch', id });
        reject(signal.reason);
      };
      signal.addEventListener('abort', cancel, { once: true });
      results.then(resolve, reject).finally(() => signal.removeEventListener('abort', cancel));
    });
  }
}
