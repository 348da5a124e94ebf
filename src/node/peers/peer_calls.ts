/** Calls between nodes as the actors see them, over the cluster's gRPC client: messages in, plain values out. */
import { create } from '@bufbuild/protobuf';
import {
  CopiesSchema,
  type ExecuteRequest,
  ExecuteRequestSchema,
  WriteRequestSchema,
  type WriteResponse,
  WriteResponseSchema,
} from '../../../proto/gen/torchring/v1/node_pb.ts';
import type { Peers, ShardExecution, ShardWrite, SyncChange } from '../../actors/index.ts';
import type { Clock } from '../../base/index.ts';
import { type ClusterNode, emptyTable, type ShardTable } from '../../cluster/index.ts';
import { LinkSpeed, requestFromNode, requestUnlessSilent, WriteLink } from '../../rpc/index.ts';
import type { StoreLayout } from '../../shards/index.ts';
import type { AppendOutcome } from '../../tsdb/index.ts';

export function writeResponse(outcome: AppendOutcome): WriteResponse {
  return create(WriteResponseSchema, { ...outcome, firstError: outcome.firstError ?? '' });
}

function appendOutcome(response: WriteResponse): AppendOutcome {
  const { $typeName: _, $unknown: __, errorCode: ___, error: ____, firstError, ...counts } = response;
  return firstError === '' ? counts : { ...counts, firstError };
}

export function executeRequest({
  kind,
  shards,
  payload,
}: Pick<ShardExecution, 'kind' | 'shards' | 'payload'>): ExecuteRequest {
  return create(ExecuteRequestSchema, { kind, shards: [...shards], payload });
}

export class ClusterPeers implements Peers {
  readonly #cluster: ClusterNode;
  readonly #clock: Clock;
  /** By node; bounded by the number of members ever seen. */
  readonly #links = new Map<string, WriteLink>();
  readonly #speeds = new Map<string, LinkSpeed>();
  readonly #noTable: ShardTable;
  /** By store; 0 while its worker does not accept streams yet. */
  readonly #streamPorts: number[];

  constructor(cluster: ClusterNode, { shards, stores }: StoreLayout, clock: Clock) {
    this.#streamPorts = Array.from({ length: stores }, () => 0);
    this.#cluster = cluster;
    this.#clock = clock;
    this.#noTable = emptyTable(shards);
  }

  get self(): string {
    return this.#cluster.nodeId;
  }

  table(): ShardTable {
    return this.#cluster.table() ?? this.#noTable;
  }

  #linkTo(nodeId: string): WriteLink {
    const known = this.#links.get(nodeId);
    if (known !== undefined) return known;
    const link = new WriteLink(async (writes, deadlineMs) => {
      const { results } = await this.#cluster.client(nodeId).store({ writes }, { deadlineMs });
      return results;
    });
    this.#links.set(nodeId, link);
    return link;
  }

  async write(nodeId: string, write: ShardWrite, deadlineMs: number): Promise<AppendOutcome> {
    const { epoch, placedSince, ...rest } = write;
    const request = create(WriteRequestSchema, {
      ...rest,
      hasQuorum: !this.#cluster.isFrozen,
      epoch: BigInt(epoch),
      placedSince: BigInt(placedSince),
    });
    return appendOutcome(await this.#linkTo(nodeId).send(request, deadlineMs));
  }

  async copy(
    nodeId: string,
    shards: readonly number[],
    frames: Uint8Array,
    deadlineMs: number,
  ): Promise<readonly Uint8Array[]> {
    const isAlone = this.#cluster.isProvisional;
    const copies = create(CopiesSchema, { shards: [...shards], frames, isAlone });
    const { statuses } = await this.#cluster.client(nodeId).store({ copies }, { deadlineMs });
    return statuses;
  }

  async execute(nodeId: string, execution: ShardExecution): Promise<Uint8Array[]> {
    const { deadlineMs, signal, isReplaceable = false } = execution;
    const client = this.#cluster.client(nodeId);
    const request = executeRequest(execution);
    request.traceparent = execution.traceparent ?? '';
    const speed = this.#speeds.get(nodeId) ?? new LinkSpeed(this.#clock);
    this.#speeds.set(nodeId, speed);
    const options = { deadlineMs, signal, speed };
    return isReplaceable
      ? requestUnlessSilent(client, request, options, this.#clock)
      : requestFromNode(client, request, options);
  }

  foundData(shards: readonly number[], nodeId: string = this.self): Promise<void> {
    return this.#cluster.holderFound(shards, nodeId);
  }

  changeInSync({ nodeId, isInSync, shards, epochs, version }: SyncChange): Promise<void> {
    return this.#cluster.changeInSync(nodeId, isInSync, shards, epochs, version);
  }

  /** Ports are announced together, because each announcement is gossiped to all members. */
  listenerOpened(stores: readonly number[], port: number): Promise<void> {
    for (const store of stores) this.#streamPorts[store] = port;
    if (!this.#streamPorts.includes(0)) this.#cluster.setStreamPorts([...this.#streamPorts]);
    return Promise.resolve();
  }

  async handedOver(shards: readonly number[], epochs: readonly number[]): Promise<void> {
    for (const [i, shard] of shards.entries()) {
      await this.#cluster.holderDone(shard, epochs[i] ?? 0, this.self);
    }
  }
}
