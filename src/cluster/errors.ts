/** Every coded error of the cluster room: what an operator or a caller in another room can meet. */
import { CodedError } from '../base/index.ts';

/** The control group could not take a command, or did not answer for it in time. */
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
  /** The group took it and changed nothing; the message says why. */
  refused: 'CLUSTER_REFUSED',
} as const;
