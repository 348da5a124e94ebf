/** How a worker reaches shards that it does not host, for writes, replication and queries. */
import { CodedError } from '../../lib/base/index.ts';
import {
  type ChannelClient,
  type ChannelRequest,
  requestKinds,
  type ShardBatch,
} from '../../lib/rpc/index.ts';
import { type Tracer, traced } from '../../lib/tracing/index.ts';
import type { AppendOutcome } from '../tsdb/index.ts';
import { AppendRequests, type RequestTerms } from './append_requests.ts';
import type { ClusterView } from './cluster_view.ts';
import { actorErrorCodes } from './errors.ts';
import type { WorkerConnections } from './worker_connections.ts';

const storeDeadlineMs = 5_000;
/** As large as a small write, and larger than any network packet. */
const echoPayload = new Uint8Array(10_000);
/** A larger part travels in chunks, so that it does not hold up small ones. */
const urgentBytesMax = 1 << 20;
const thirdNodeDeadlineMs = 500;

type Responses = readonly Uint8Array[];

type PartRequest = Pick<ChannelRequest, 'kind' | 'payload' | 'deadlineMs'> & { readonly shard: number };

interface ReplicateOptions {
  readonly isBulk?: boolean;
  readonly kind?: string;
  readonly splits?: number;
  readonly deadlineMs?: number;
}

export class PeerChannel {
  readonly #view: ClusterView;
  readonly #connections: WorkerConnections;
  readonly #tracer: Tracer;
  readonly #appends = new AppendRequests();

  constructor(view: ClusterView, connections: WorkerConnections, tracer: Tracer) {
    this.#view = view;
    this.#connections = connections;
    this.#tracer = tracer;
  }

  /** Appends at the shard's owner. The batch is copied before this returns. May throw; after a rejection the batch may still be stored. */
  append(owner: string, write: ShardBatch, deadlineMs: number): Promise<AppendOutcome> {
    return this.#appends.add(this.#toOwner(owner, write.shard), write, this.#terms(deadlineMs));
  }

  /** Forwards a part of a client's request to the worker with the shard. After a rejection it may still be stored. */
  async write(
    owner: string,
    { kind, shard, payload, deadlineMs }: PartRequest,
    signal?: AbortSignal,
  ): Promise<Uint8Array> {
    const [response] = await this.#toOwner(owner, shard).request(
      {
        kind,
        shards: [shard],
        payload,
        isUrgent: payload.length <= urgentBytesMax,
        ...this.#terms(deadlineMs),
      },
      signal,
    );
    return response as Uint8Array;
  }

  /** The same text for all shards of one worker, as far as its node's workers are known. */
  workerOf(owner: string, shard: number): string {
    return `${owner} ${this.#connections.workerOf(owner, shard)}`;
  }

  /** False while `workerOf` stands for all workers of the node. */
  reachesWorker(owner: string, shard: number): boolean {
    return owner === this.#view.self || this.#connections.workerOf(owner, shard) !== 0;
  }

  #toOwner(owner: string, shard: number): ChannelClient {
    if (owner === '') throw new CodedError(actorErrorCodes.unavailable, `shard ${shard} has no owner yet`);
    return this.#connections.to(owner, shard);
  }

  /**
   * Sends replication frames to the workers that host their shards, and resolves with the encoded responses. `encode` may
   * reuse its buffer. Blocks are sent as `isBulk`, so that they do not delay writes. Rejects when some frames may not have arrived.
   */
  async replicate<Frame extends { readonly shard: number }>(
    nodeId: string,
    frames: readonly Frame[],
    encode: (frames: readonly Frame[]) => Uint8Array,
    {
      isBulk = false,
      kind = requestKinds.replicate,
      splits = this.#view.splits,
      deadlineMs = storeDeadlineMs,
    }: ReplicateOptions = {},
  ): Promise<Responses> {
    const { hasQuorum, isProvisional, backdating, deletions } = this.#view;
    const requests: Promise<Responses>[] = [];
    for (const [client, group] of Map.groupBy(frames, ({ shard }) => this.#connections.to(nodeId, shard))) {
      const shards: number[] = [];
      for (const { shard } of group) if (!shards.includes(shard)) shards.push(shard);
      const payload = encode(group);
      requests.push(
        client.request({
          kind,
          shards,
          payload,
          deadlineMs,
          isUrgent: !isBulk,
          hasQuorum,
          isProvisional,
          splits,
          ...(isProvisional && { backdating, lastDeletion: deletions.last }),
        }),
      );
    }
    return requests.length === 1
      ? await (requests[0] as Promise<Responses>)
      : (await Promise.all(requests)).flat();
  }

  /**
   * Runs a query fragment, a lookup or an anti-entropy request. Another node gets one request, which the receiving
   * worker divides among its siblings. Resolves with one response per worker, or fewer where they were merged.
   */
  execute(
    { nodeId, ...request }: ChannelRequest & { readonly nodeId: string },
    { signal }: { readonly signal?: AbortSignal } = {},
  ): Promise<Responses> {
    const { kind, shards, traceparent } = request;
    const { splits } = this.#view;
    const attributes = {
      'torchring.node': nodeId,
      'torchring.part': kind,
      'torchring.shards': shards.length,
    };
    const span = this.#tracer.beginPart(`ask ${nodeId}`, 'client', traceparent, attributes);
    return traced(span, () => {
      if (nodeId === this.#view.self) return this.toOwnWorkers({ ...request, splits }, signal);
      const client = this.#connections.toAny(nodeId, shards);
      return client.request(
        { ...request, splits, lastDeletion: this.#view.deletions.last, traceparent: span?.traceparent },
        signal,
      );
    });
  }

  /** A round trip to the worker with the shard, in the stream that writes take. */
  async echo(nodeId: string, shard: number, deadlineMs: number): Promise<void> {
    await this.#connections
      .to(nodeId, shard)
      .request({ kind: requestKinds.echo, shards: [], payload: echoPayload, deadlineMs, isUrgent: true });
  }

  /** False if other nodes are as slow to respond as this one, so that the fault is probably here. */
  async reachesOtherThan(nodeId: string): Promise<boolean> {
    const view = this.#view;
    const others = view.live.filter(
      (id) => id !== nodeId && id !== view.self && !view.isDemoted(id) && view.listenersOf(id)?.ports.length,
    );
    if (others.length === 0) return true;
    return Promise.any(others.slice(0, 3).map((id) => this.echo(id, 0, thirdNodeDeadlineMs))).then(
      () => true,
      () => false,
    );
  }

  /** Sends the payload to each worker of this node that has any of the shards. */
  async toOwnWorkers(request: ChannelRequest, signal?: AbortSignal): Promise<Responses> {
    const byWorker = Map.groupBy(request.shards, (shard) => this.#connections.to(this.#view.self, shard));
    const responses = Array.from(byWorker, ([client, shards]) =>
      client.request({ ...request, shards, traceparent: undefined }, signal),
    );
    return (await Promise.all(responses)).flat();
  }

  /** What the receiver's fences need. */
  #terms(deadlineMs: number): RequestTerms {
    const { hasQuorum, isProvisional, splits, deletions } = this.#view;
    return { deadlineMs, hasQuorum, isProvisional, splits, lastDeletion: deletions.last };
  }
}
