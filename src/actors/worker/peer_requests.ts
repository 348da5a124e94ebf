/** Serves the requests that reach a worker over the channel, behind the quorum fence. */
import { type Clock, CodedError, Pace } from '../../lib/base/index.ts';
import { callThread, type Thread } from '../../lib/calls/index.ts';
import {
  type ChannelRequest,
  decodeShardBatches,
  encodeAppendResults,
  type RequestContext,
  requestKinds,
} from '../../lib/rpc/index.ts';
import { type Tracer, traced } from '../../lib/tracing/index.ts';
import { combineResponses, ExecuteKind } from '../../query/distributed/index.ts';
import type { Executions } from '../../query/serving/index.ts';
import type { PartWriter, ReceivedWrites } from '../../storage/ingest/index.ts';
import { compareKind, hasStored } from '../../storage/replication/index.ts';
import {
  actorErrorCodes,
  type ClusterView,
  type DeletionFence,
  type HostedShards,
  noteUnlistedCall,
  type PeerChannel,
} from '../../storage/shards/index.ts';
import { splitError } from '../../storage/tsdb/index.ts';

/** Smaller partial aggregates are not worth decoding and encoding once more. */
const combinedBytesMin = 64 << 10;

interface Parts {
  readonly view: Pick<ClusterView, 'self' | 'isProvisional' | 'isAt' | 'awaitSplits' | 'deletions'>;
  readonly hosted: Pick<HostedShards, 'isMine'>;
  readonly deletionFence: Pick<DeletionFence, 'pass'>;
  readonly peers: Pick<PeerChannel, 'toOwnWorkers'>;
  readonly received: Pick<ReceivedWrites, 'append'>;
  readonly partWriter: Pick<PartWriter, 'serve'>;
  readonly executions: Pick<Executions, 'run'>;
  /** Applies replication frames, and skips those of other workers' shards. */
  readonly replicate: (frames: Uint8Array) => Promise<Uint8Array>;
  /** Compares WAL stamps. `splits` is the split count that the shard numbers refer to. */
  readonly probe: (request: Uint8Array, splits: number) => Promise<Uint8Array>;
  /** Responds to an anti-entropy request. */
  readonly compare: (request: Uint8Array) => Promise<Uint8Array>;
  readonly control: Thread;
  readonly tracer: Tracer;
  readonly clock: Clock;
}

export class PeerRequests {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  serve(request: ChannelRequest, context: RequestContext): Promise<readonly Uint8Array[]> {
    const { kind, shards, traceparent } = request;
    if (kind === requestKinds.echo) return Promise.resolve([request.payload]);
    if (traceparent === undefined) return this.#route(request, context);
    const attributes = { 'torchring.part': kind, 'torchring.shards': shards.length };
    const span = this.#parts.tracer.beginPart('execute', 'server', traceparent, attributes);
    return traced(span, () => this.#route(request, context));
  }

  /** A request with shards of other workers is divided among them. */
  async #route(request: ChannelRequest, context: RequestContext): Promise<readonly Uint8Array[]> {
    const { view, hosted, peers, clock } = this.#parts;
    const { splits = 0 } = request;
    // Nodes that start together compare their stamps before either has a table.
    if (!view.isAt(splits) && request.kind !== requestKinds.probe) {
      await view.awaitSplits(splits, context.signal);
      if (!view.isAt(splits)) throw splitError();
    }
    if (request.shards.every((shard) => hosted.isMine(shard))) return [await this.#handle(request, context)];
    const responses = await peers.toOwnWorkers(request, context.signal);
    const bytes = responses.reduce((sum, { length }) => sum + length, 0);
    if (request.kind !== ExecuteKind.Partial || responses.length < 2 || bytes < combinedBytesMin)
      return responses;
    return [await combineResponses(responses, new Pace(clock, context.signal))];
  }

  #handle(request: ChannelRequest, context: RequestContext): Promise<Uint8Array> {
    const { deletionFence, compare, executions } = this.#parts;
    switch (request.kind) {
      case requestKinds.appends:
        return this.#fenced(request, () => this.#append(request));
      case requestKinds.part:
        return this.#fenced(request, () => this.#parts.partWriter.serve(request, context.signal));
      case requestKinds.replicate:
        return this.#replicate(request);
      case requestKinds.probe:
        return this.#parts.probe(request.payload, request.splits ?? 0);
      case compareKind:
        return deletionFence.pass(() => compare(request.payload), request.lastDeletion);
      default:
        return deletionFence.pass(
          () => executions.run(request, context.signal, context.whenSent),
          request.lastDeletion,
        );
    }
  }

  async #append(request: ChannelRequest): Promise<Uint8Array> {
    const { hosted, received } = this.#parts;
    const appends = decodeShardBatches(request.payload).map((one) =>
      hosted.isMine(one.shard) ? received.append(one, request) : undefined,
    );
    return encodeAppendResults(await Promise.allSettled(appends));
  }

  /** A node without a quorum refuses writes from a sender that has one, since it may no longer own the shard. */
  async #fenced({ hasQuorum }: ChannelRequest, append: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const { view } = this.#parts;
    const fence = (): void => {
      if (!hasQuorum || !view.isProvisional) return;
      throw new CodedError(
        actorErrorCodes.unavailable,
        `${view.self} has no quorum and may no longer own the shard`,
      );
    };
    fence();
    const response = await append();
    // The quorum may have been lost while the append waited for replicas.
    fence();
    return response;
  }

  /** Frames from an owner without a quorum are acknowledged only after this node has durably flagged unlisted data. */
  async #replicate(request: ChannelRequest): Promise<Uint8Array> {
    const { payload, isProvisional, backdating, lastDeletion = 0, deadlineMs } = request;
    const { replicate, control, view } = this.#parts;
    const statuses = await replicate(payload);
    if (!isProvisional || !hasStored(statuses)) return statuses;
    await callThread(control, noteUnlistedCall, backdating, { deadlineMs });
    // That deletion may have removed a client's samples here, without a gap. The owner repeats the write once it knows.
    if (backdating !== undefined && lastDeletion < view.deletions.last)
      throw new CodedError(actorErrorCodes.unavailable, `${view.self} knows a deletion that the owner lacks`);
    return statuses;
  }
}
