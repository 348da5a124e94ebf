/** The called node's side of a transfer request: chooses the replicas that execute it. The client repeats what fails. */

import type { ClusterParts, ShardEntry, ShardTable } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText } from '../../lib/base/index.ts';
import type { StateKeeper } from './cluster_state.ts';
import {
  abilities,
  type ClusterInfo,
  type ClusterRequest,
  decodeMessage,
  decodeRequest,
  encodeMessage,
  isForCluster,
  type Responses,
  type ShardRequest,
  splitResponse,
  unavailable,
} from './protocol.ts';

export interface CoordinatorDeps {
  readonly cluster: ClusterParts<'members' | 'nodeId' | 'shards'>;
  readonly clock: Clock;
  readonly state: StateKeeper;
  readonly retention: () => Pick<
    ClusterInfo,
    'retentionMs' | 'nodeRetentionMs' | 'retentionBytes' | 'ruleAgesMs'
  >;
  /** Has the worker of that node, which may be this one, respond. */
  readonly execute: (nodeId: string, payload: Uint8Array) => Promise<Uint8Array>;
}

/** Rejects with CodedError `bad_data` or `unavailable`. */
export async function coordinateTransfer(bytes: Uint8Array, deps: CoordinatorDeps): Promise<Uint8Array> {
  const table = deps.cluster.shards.table();
  if (table === undefined || table.version === 0) throw unavailable('the node has no shard table yet');
  const { cluster } = deps;
  const { header: request, body } = decodeRequest(bytes, table.shards.length);
  if (isForCluster(request)) return encodeMessage(await respondForCluster(request, table, deps));
  const split = splitResponse(request, table);
  if (split !== undefined) return split;
  const { owner, inSync } = table.shards[request.shard] as ShardEntry;
  if (owner === '') throw unavailable(`shard ${request.shard} has no owner`);
  const others = inSync.filter((node) => node !== owner);
  const living = others.filter((node) => cluster.members.get(node)?.state === 'alive');
  const call = (node: string, changed?: ShardRequest): Promise<Uint8Array> =>
    deps.execute(node, changed ? encodeMessage(changed, body) : bytes).catch((cause) => {
      if (cause instanceof CodedError && cause.code === 'bad_data') throw cause;
      throw unavailable(`node ${node}: ${errorText(cause)}`);
    });
  if (request.type === 'ranges')
    return longestHistory(
      call(owner),
      living.map((node) => call(node)),
    );
  if (request.type === 'usage') return call(owner);
  if (request.type !== 'write') return call(living.find((node) => node === request.replica) ?? owner);

  const response = await call(owner);
  const counts = countsOf(response);
  const { added } = counts;
  if (isRefusal(counts) || request.mode === 'always' || (added > 0 && request.mode !== 'check'))
    return response;
  // The owner may have the samples from an attempt that did not reach every replica.
  const checks = await Promise.all(others.map((node) => call(node, { ...request, mode: 'check' })));
  // A replica that refuses the block has compared nothing. It may know newer placement rules than the owner.
  const refusal = checks.find((check) => isRefusal(countsOf(check)));
  if (refusal !== undefined) return refusal;
  const lacking = checks.find((check) => countsOf(check).added > added);
  if (lacking === undefined) return response;
  return request.mode === 'check' ? lacking : call(owner, { ...request, mode: 'always' });
}

function respondForCluster(request: ClusterRequest, table: ShardTable, deps: CoordinatorDeps): object {
  const { cluster, clock, state } = deps;
  if (request.type === 'restoreState') return state.restore(request.item);
  if (request.type === 'state') return state.read();
  if (request.type !== 'info')
    return state.noteBackups(request.type === 'backupsEnded' ? 'ended' : 'succeeded').then(() => ({}));
  const { shards, placement } = table;
  const ofNodes = Map.groupBy(
    shards.flatMap(({ replicas }) => replicas),
    (node) => node,
  ).values();
  return {
    clusterId: cluster.members.get(cluster.nodeId)?.meta.groupId ?? '',
    shards: shards.length,
    placement,
    ...deps.retention(),
    ...abilities,
    bytesShare: Math.max(0, ...Array.from(ofNodes, ({ length }) => length)) / shards.length,
    nowMs: Math.floor(clock.nowMs()),
  } satisfies ClusterInfo;
}

const countsOf = (response: Uint8Array): Responses['write'] =>
  decodeMessage<Responses['write']>(response).header;

const isRefusal = ({ isMisplaced, isTooLong }: Responses['write']): boolean =>
  isMisplaced === true || isTooLong === true;

/** A size limit can make one replica expire samples that another still has. */
async function longestHistory(
  owner: Promise<Uint8Array>,
  others: readonly Promise<Uint8Array>[],
): Promise<Uint8Array> {
  const startOf = (response: Uint8Array): number =>
    decodeMessage<Responses['ranges']>(response).header.ranges[0]?.fromMs ?? Number.POSITIVE_INFINITY;
  const settled = Promise.allSettled(others);
  let best = await owner;
  for (const other of await settled)
    if (other.status === 'fulfilled' && startOf(other.value) < startOf(best)) best = other.value;
  return best;
}
