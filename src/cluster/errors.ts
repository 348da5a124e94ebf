/** The coded errors of the cluster module. */
import { CodedError } from '../lib/base/index.ts';

/** The Raft group could not accept a command, or did not confirm it in time. */
export class ProposalError extends CodedError {
  override readonly name = 'ProposalError';
}

export const proposalErrorCodes = {
  /** Surely not done: there was no leader until the deadline. */
  noLeader: 'CLUSTER_NO_LEADER',
  /** It may or may not be committed; repeat it only if it is idempotent. */
  uncertain: 'CLUSTER_PROPOSAL_UNCERTAIN',
  tooLarge: 'CLUSTER_COMMAND_TOO_LARGE',
  stopped: 'CLUSTER_STOPPED',
  /** The command was committed but had no effect; the message says why. */
  refused: 'CLUSTER_REFUSED',
} as const;
