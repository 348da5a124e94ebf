/** Lets a node without a leader find out whether another node is running, and whether that has a leader. */
import { create } from '@bufbuild/protobuf';
import {
  ProposeRequestSchema,
  ProposeResponse_Status as Status,
} from '../../../proto/gen/torchring/v1/raft_pb.ts';
import { type Calls, isConnectionRefused, seemsStopped } from '../../lib/rpc/index.ts';

/** `stopped`: the connection was refused. `seemsStopped`: a proxy in front of the node has failed to reach it. */
export type NodeState = 'hasLeader' | 'leaderless' | 'stopped' | 'seemsStopped' | 'silent';

/** Never rejects. */
export async function probeNode(
  pool: Pick<Calls, 'call'>,
  address: string | undefined,
  deadlineMs: number,
): Promise<NodeState> {
  if (address === undefined) return 'silent';
  try {
    // An empty proposal appends nothing, and every release responds to it with its leader.
    const request = create(ProposeRequestSchema);
    const { status, leader } = await pool.call(address, 'propose', request, { deadlineMs });
    return status === Status.COMMITTED || leader !== '' ? 'hasLeader' : 'leaderless';
  } catch (error) {
    if (isConnectionRefused(error)) return 'stopped';
    return seemsStopped(error) ? 'seemsStopped' : 'silent';
  }
}
