/** Carries calls over the channel between control threads. */
import type { LocalWorkers } from '../../actors/index.ts';
import { type ClusterNode, isLiving } from '../../cluster/index.ts';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import { Calls, toJson } from '../../lib/calls/index.ts';
import { type ChannelRequest, requestKinds, transportErrorCodes } from '../../lib/rpc/index.ts';

export type PeerRequest = Pick<ChannelRequest, 'kind' | 'payload' | 'deadlineMs'>;

export function liveNodes(cluster: Pick<ClusterNode, 'members'>): string[] {
  return cluster.members().flatMap(({ state, meta }) => (isLiving(state) ? meta.id : []));
}

/** Waits for a silent node until gossip declares it dead. */
export async function requestWhileLive(
  cluster: ClusterNode,
  nodeId: string,
  request: PeerRequest,
  signal?: AbortSignal,
): Promise<Uint8Array[]> {
  const died = new AbortController();
  const onMembers = (): void => {
    if (!liveNodes(cluster).includes(nodeId))
      died.abort(new CodedError(transportErrorCodes.unavailable, `${nodeId} is down`));
  };
  const unsubscribe = cluster.subscribe({ onMembers });
  const either = signal === undefined ? died.signal : AbortSignal.any([signal, died.signal]);
  return cluster.client(nodeId).request(request, either).finally(unsubscribe);
}

export function createCalls({
  cluster,
  workers,
  clock,
}: {
  cluster: ClusterNode;
  workers: LocalWorkers;
  clock: Clock;
}): Calls {
  return new Calls({
    nodeId: cluster.nodeId,
    liveNodes: () => liveNodes(cluster),
    send(nodeId, sent, isCommand, signal) {
      const request = (kind: string, body: unknown): Promise<Uint8Array[]> => {
        const whole = { kind, payload: toJson(body), deadlineMs: sent.deadlineMs };
        if (isCommand) return requestWhileLive(cluster, nodeId, whole, signal);
        return cluster.client(nodeId).request({ ...whole, isReplaceable: true }, signal);
      };
      return request(requestKinds.call, sent);
    },
    workers,
    clock,
  });
}
