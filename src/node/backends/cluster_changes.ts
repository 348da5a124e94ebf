/** What an operator asks of the cluster, at any node: the control group's leader sees to it. */
import type { ClusterAction } from '../../api/index.ts';
import { CodedError, errorText } from '../../base/index.ts';
import { type ClusterNode, ProposalError, proposalErrorCodes } from '../../cluster/index.ts';

const statuses = { drain: 'draining', undrain: 'active', forget: 'forgotten' } as const;

export type ChangingCluster = Pick<ClusterNode, 'setMember' | 'transferLeadership'>;

/**
 * Resolves when the group has agreed, which is before anything has moved, or when the node leads. Rejects with CodedError:
 * `bad_data` when that can't be done as things are, `unavailable` when nobody leads or it is not certain.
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
