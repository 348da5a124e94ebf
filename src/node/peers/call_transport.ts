/** Carries calls over the channel between control threads. */
import type { LocalWorkers } from '../../actors/index.ts';
import { type ClusterParts, isLiving, type Members } from '../../cluster/index.ts';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import { Calls, toJson } from '../../lib/calls/index.ts';
import { type ChannelRequest, requestKinds, transportErrorCodes } from '../../lib/rpc/index.ts';
import type { ActorSystem, NodeLink } from '../../lib/runtime/index.ts';
import { retryAs05, serveActors05 } from './compat/calls_05.ts';

type Deps = {
  cluster: ClusterParts<'events' | 'members' | 'nodeId' | 'peers'>;
  workers: LocalWorkers;
  system: ActorSystem;
  link: NodeLink;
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

export function createCalls({ cluster, workers, system, link, clock }: Deps): Calls {
  const calls = new Calls({
    nodeId: cluster.nodeId,
    liveNodes: () => liveNodes(cluster.members),
    send(nodeId, sent, isCommand, signal) {
      const request = (kind: string, body: unknown): Promise<Uint8Array[]> => {
        const whole = { kind, payload: toJson(body), deadlineMs: sent.deadlineMs };
        if (isCommand) return requestWhileLive(cluster, nodeId, whole, signal);
        return cluster.peers.client(nodeId).request({ ...whole, isReplaceable: true }, signal);
      };
      return request(requestKinds.call, sent).catch((error) =>
        retryAs05(error, sent, { nodeId, request, link }),
      );
    },
    workers,
    clock,
  });
  serveActors05(calls, system, link);
  return calls;
}
