/** Operator actions on the cluster. Any node accepts them, and the Raft leader carries them out. */

import { type ClusterParts, ProposalError, proposalErrorCodes, setMaintenance } from '../../cluster/index.ts';
import { CodedError, errorText } from '../../lib/base/index.ts';
import type { ClusterAction } from '../../server/api/index.ts';

const statuses = { drain: 'draining', undrain: 'active', forget: 'forgotten' } as const;

export type ChangingCluster = ClusterParts<'admin' | 'members' | 'raft'>;

/**
 * Resolves once the change is committed, before any shard has moved, or once the node is the leader. Rejects with
 * CodedError: `bad_data` if the cluster's state forbids the change, `unavailable` without a leader or if the outcome
 * is unknown.
 */
export async function changeCluster(
  cluster: ChangingCluster,
  action: ClusterAction,
  nodeId: string,
  acceptsLoss = false,
): Promise<void> {
  await committed(
    action === 'transfer'
      ? cluster.admin.transferLeadership(nodeId)
      : cluster.admin.setMember(nodeId, statuses[action], acceptsLoss),
  );
}

/** Without `untilMs`, ends the maintenance. Rejects as `changeCluster` does. */
export async function changeMaintenance(
  cluster: ChangingCluster,
  nodeId: string,
  untilMs: number | undefined,
): Promise<void> {
  const status = cluster.members.committed().find(({ id }) => id === nodeId)?.status;
  if (status === undefined) throw new CodedError('bad_data', `the cluster has no member ${nodeId}`);
  if (untilMs !== undefined && status !== 'active')
    throw new CodedError('bad_data', `${nodeId} is ${status}, so it keeps no replicas: undrain it first`);
  await committed(cluster.raft.propose(setMaintenance(nodeId, untilMs)));
}

export async function committed(change: Promise<void>): Promise<void> {
  try {
    await change;
  } catch (error) {
    if (!(error instanceof ProposalError)) throw error;
    const isRefused = error.code === proposalErrorCodes.refused;
    throw new CodedError(isRefused ? 'bad_data' : 'unavailable', errorText(error), { cause: error });
  }
}
