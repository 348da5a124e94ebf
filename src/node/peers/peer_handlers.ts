/** The channel on the cluster port: streams for workers are relayed, and the control thread serves the others. */
import type { LocalWorkers } from '../../actors/index.ts';
import type { ClusterParts, UpperHandlers } from '../../cluster/index.ts';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import { type Calls, fromJson } from '../../lib/calls/index.ts';
import { type ChannelRequest, ChannelServer, requestKinds, splice } from '../../lib/rpc/index.ts';
import { decodeEnvelope, type NodeLink } from '../../lib/runtime/index.ts';
import { transferKind } from '../../storage/transfer/index.ts';
import type { Admin } from '../backends/admin.ts';

interface Parts {
  readonly cluster: ClusterParts<'members' | 'nodeId' | 'unlisted'>;
  readonly workers: Pick<LocalWorkers, 'pipeTo'>;
  readonly admin: Pick<Admin, 'transferForPeer'>;
  readonly calls: Calls;
  readonly link: NodeLink;
  readonly clock: Clock;
}

/**
 * A peer has lost the quorum, so this node may have WAL records that other replicas lack. A drained node has none, and
 * may be stopped at any moment, after which its flag would make queries warn.
 */
async function noteUnlisted({ members, nodeId, unlisted }: Parts['cluster']): Promise<void> {
  if (members.statusOf(nodeId) !== 'drained') await unlisted.share();
}

async function serve(
  request: ChannelRequest,
  { cluster, admin, calls, link }: Parts,
  signal: AbortSignal,
): Promise<Uint8Array[]> {
  const { kind, payload } = request;
  if (kind === requestKinds.call) return calls.serve(fromJson(payload), signal);
  if (kind === requestKinds.actor) return [await link.serve(decodeEnvelope(payload))];
  if (kind === transferKind) return [await admin.transferForPeer(payload)];
  if (kind === requestKinds.noteUnlisted) await noteUnlisted(cluster);
  else if (kind !== requestKinds.ping)
    throw new CodedError('bad_request', `unknown request kind ${JSON.stringify(kind)}`);
  return [];
}

export function peerHandlers(parts: Parts): Required<Pick<UpperHandlers, 'channel'>> {
  return {
    channel(pipe, { shard }) {
      if (shard === undefined)
        new ChannelServer(pipe, (request, { signal }) => serve(request, parts, signal), parts.clock);
      else splice(pipe, parts.workers.pipeTo(shard));
    },
  };
}
