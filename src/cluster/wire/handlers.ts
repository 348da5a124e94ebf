/** Handles the calls of peers: the cluster module's own here, the others through registered handlers. */
import { create } from '@bufbuild/protobuf';
import { BootstrapResponseSchema } from '../../../proto/gen/torchring/v1/raft_pb.ts';
import type { NodeHandlers } from '../../lib/rpc/index.ts';
import { TransportError, transportErrorCodes } from '../../lib/rpc/index.ts';
import type { RaftGroup } from '../consensus/raft_group.ts';
import type { NodeHealth } from '../health/node_health.ts';
import type { Membership } from '../members/membership.ts';
import type { StartAnnouncer } from '../members/start_announcer.ts';
import type { UnlistedData } from '../shards/unlisted_data.ts';
import { packetFromWire, responseToWire } from './gossip_codec.ts';
import { bootstrapFromWire, raftFromWire, raftResponseToWire } from './raft_codec.ts';
import { SnapshotJoiner } from './snapshot_parts.ts';

/** The calls that other modules handle. */
export type UpperHandlers = Partial<Pick<NodeHandlers, 'channel'>>;

interface Parts {
  readonly membership: Membership;
  readonly group: RaftGroup;
  readonly health: NodeHealth;
  readonly unlisted: UnlistedData;
}

export interface HandlerTargets {
  /** Undefined while the node starts or stops. */
  parts(): Parts | undefined;
  upper(): UpperHandlers;
  readonly announcer: StartAnnouncer;
}

export function nodeHandlers(targets: HandlerTargets): NodeHandlers {
  const parts = (): Parts => {
    const current = targets.parts();
    if (current === undefined) throw notServed('the node is starting or stopping');
    return current;
  };
  const snapshots = new SnapshotJoiner();
  return {
    gossip: async (request) =>
      responseToWire(targets.announcer.packet ?? parts().membership.receive(packetFromWire(request))),
    raft: async (request, { from }) => {
      const { group, unlisted } = parts();
      const messages = raftFromWire(snapshots.join(request));
      unlisted.hear(from, Number(request.unlistedIncarnation));
      return raftResponseToWire(group.receive(request.groupId, messages), unlisted.incarnation);
    },
    birth: async (request) => {
      parts().group.step({ kind: 'bootstrap', message: bootstrapFromWire(request) });
      return create(BootstrapResponseSchema);
    },
    propose: async (request) => parts().group.respondToProposal(request.command),
    health: async (request, { from }) => parts().health.receive(request, from),
    channel: (pipe, context) => {
      const { channel } = targets.upper();
      if (channel === undefined) throw notServed('this node does not serve channel calls yet');
      channel(pipe, context);
    },
  };
}

function notServed(why: string): TransportError {
  return new TransportError(transportErrorCodes.notServed, why);
}
