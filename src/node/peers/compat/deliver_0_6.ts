/** Until the cluster has version 0.7, actor messages and their replies each take a `Deliver` call. */
import { create } from '@bufbuild/protobuf';
import { EnvelopeSchema } from '../../../../proto/gen/torchring/v1/node_pb.ts';
import type { ClusterParts } from '../../../cluster/index.ts';
import { type ActorSystem, type NodeTransport, OneWayTransport } from '../../../lib/runtime/index.ts';
import { onMemberDeath } from './dead_members.ts';

const deadlineMs = 5_000;

export function transport06(
  { nodeId: from, peers, events }: ClusterParts<'events' | 'nodeId' | 'peers'>,
  system: ActorSystem,
): NodeTransport {
  const transport = new OneWayTransport(system, from, (nodeId, payload) =>
    peers.client(nodeId).deliver(create(EnvelopeSchema, { from, payload }), { deadlineMs }),
  );
  peers.handle({
    deliver: async ({ payload }) => {
      transport.receive(payload);
      return create(EnvelopeSchema, { from });
    },
  });
  events.subscribe({ onMembers: onMemberDeath((nodeId) => transport.nodeLost(nodeId)) });
  return transport;
}
