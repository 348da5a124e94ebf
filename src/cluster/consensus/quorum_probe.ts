/** Lets a node without a leader find out whether the voters that it cannot follow may have a quorum without it. */
import { create } from '@bufbuild/protobuf';
import {
  ProposeRequestSchema,
  ProposeResponse_Status as Status,
} from '../../../proto/gen/torchring/v1/raft_pb.ts';
import { type Calls, seemsStopped } from '../../lib/rpc/index.ts';
import { quorumOf } from '../raft/progress.ts';

const probeDeadlineMs = 1_000;

/** `elsewhere`: a voter has a leader. `unknown`: the silent voters are enough for a quorum. `lost`: they are not. */
export type QuorumVerdict = 'elsewhere' | 'unknown' | 'lost';

type NodeState = 'hasLeader' | 'leaderless' | 'stopped' | 'silent';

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
    return seemsStopped(error) ? 'stopped' : 'silent';
  }
}

/** `addresses` are those of the other voters; undefined where gossip knows none. */
export async function probeQuorum(
  pool: Pick<Calls, 'call'>,
  addresses: readonly (string | undefined)[],
  voterCount: number,
): Promise<QuorumVerdict> {
  const states = await Promise.all(addresses.map((address) => probeNode(pool, address, probeDeadlineMs)));
  if (states.includes('hasLeader')) return 'elsewhere';
  return states.filter((state) => state === 'silent').length < quorumOf(voterCount) ? 'lost' : 'unknown';
}
