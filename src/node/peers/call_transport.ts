/** Carries calls over the channel between control threads. */
import type { LocalWorkers } from '../../actors/index.ts';
import { type ClusterParts, isLiving, type Members } from '../../cluster/index.ts';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import { Calls, toJson } from '../../lib/calls/index.ts';
import { type ChannelRequest, requestKinds, transportErrorCodes } from '../../lib/rpc/index.ts';

type Deps = {
  cluster: ClusterParts<'events' | 'members' | 'nodeId' | 'peers'>;
  workers: LocalWorkers;
  clock: Clock;
};

export function liveNodes(members: Members): string[] {
  return members.all().flatMap(({ state, meta }) => (isLiving(state) ? meta.id : []));
}

/** Waits for a silent node until gossip declares it dead. */
export async function requestWhileLive(
  cluster: ClusterParts<'events' | 'members' | 'peers'>,
  nodeId: string,
  request: Pick<ChannelRequest, 'kind' | 'payload' | 'deadlineMs'>,
  signal?: AbortSignal,
): Promise<Uint8Array[]> {
  const died = new AbortController();
  const onMembers = (): void => {
    if (!liveNodes(cluster.members).includes(nodeId))
      died.abort(new CodedError(transportErrorCodes.unavailable, `${nodeId} is down`));
  };
  const unsubscribe = cluster.events.subscribe({ onMembers });
  const either = signal === undefined ? died.signal : AbortSignal.any([signal, died.signal]);
  return cluster.peers.client(nodeId).request(request, either).finally(unsubscribe);
}

export function createCalls({ cluster, workers, clock }: Deps): Calls {
  return new Calls({
    nodeId: cluster.nodeId,
    liveNodes: () => liveNodes(cluster.members),
    send(nodeId, sent, isCommand, signal) {
      const request = { kind: requestKinds.call, payload: toJson(sent), deadlineMs: sent.deadlineMs };
      if (isCommand) return requestWhileLive(cluster, nodeId, request, signal);
      return cluster.peers.client(nodeId).request({ ...request, isReplaceable: true }, signal);
    },
    workers,
    clock,
  });
}
