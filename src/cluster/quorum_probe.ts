/** Lets a node without a leader find out whether the voters that it cannot follow may have a quorum without it. */
import { create } from '@bufbuild/protobuf';
import {
  ProposeRequestSchema,
  ProposeResponse_Status as Status,
} from '../../proto/gen/torchring/v1/raft_pb.ts';
import { errorText } from '../base/index.ts';
import type { Calls } from '../rpc/index.ts';
import { quorumOf } from './raft/progress.ts';

const probeDeadlineMs = 1_000;

/** `elsewhere`: a voter has a leader. `unknown`: the silent voters are enough for a quorum. `lost`: they are not. */
export type QuorumVerdict = 'elsewhere' | 'unknown' | 'lost';

type VoterState = 'hasLeader' | 'leaderless' | 'stopped' | 'silent';

async function probeVoter(pool: Pick<Calls, 'call'>, address: string | undefined): Promise<VoterState> {
  if (address === undefined) return 'silent';
  try {
    // An empty proposal appends nothing, and every release responds to it with its leader.
    const request = create(ProposeRequestSchema);
    const { status, leader } = await pool.call(address, 'propose', request, { deadlineMs: probeDeadlineMs });
    return status === Status.COMMITTED || leader !== '' ? 'hasLeader' : 'leaderless';
  } catch (error) {
    // The host is reachable and nothing listens there.
    return /ECONNREFUSED|connection refused/.test(errorText(error)) ? 'stopped' : 'silent';
  }
}

/** `addresses` are those of the other voters; undefined where gossip knows none. */
export async function probeQuorum(
  pool: Pick<Calls, 'call'>,
  addresses: readonly (string | undefined)[],
  voterCount: number,
): Promise<QuorumVerdict> {
  const states = await Promise.all(addresses.map((address) => probeVoter(pool, address)));
  if (states.includes('hasLeader')) return 'elsewhere';
  return states.filter((state) => state === 'silent').length < quorumOf(voterCount) ? 'lost' : 'unknown';
}
