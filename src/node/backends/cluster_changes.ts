/** Operator actions on the cluster. Any node accepts them, and the Raft leader carries them out. */

import { type ClusterNode, ProposalError, proposalErrorCodes } from '../../cluster/index.ts';
import { CodedError, errorText } from '../../lib/base/index.ts';
import type { ClusterAction } from '../../server/api/index.ts';

const statuses = { drain: 'draining', undrain: 'active', forget: 'forgotten' } as const;

export type ChangingCluster = Pick<ClusterNode, 'setMember' | 'transferLeadership'>;

/**
 * Resolves once the change is committed, before any shard has moved, or once the node is the leader. Rejects with
 * CodedError: `bad_data` if the cluster's state forbids the change, `unavailable` without a leader or if the outcome
 * is unknown.
 */
export async function changeCluster(
  cluster: ChangingCluster,
  action: ClusterAction,
  nodeId: string,
): Promise<void> {
  try {
    if (action === 'transfer') await cluster.transferLeadership(nodeId);
    else await cluster.setMember(nodeId, statuses[action]);
  } catch (error) {
    if (!(error instanceof ProposalError)) throw error;
    const isRefused = error.code === proposalErrorCodes.refused;
    throw new CodedError(isRefused ? 'bad_data' : 'unavailable', errorText(error), { cause: error });
  }
}
