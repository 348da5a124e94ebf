import { CodedError } from '../../lib/base/index.ts';

export const actorErrorCodes = {
  /** The receiver does not own the shard by its table; the sender waits for a newer table and tries again. */
  notOwner: 'not_owner',
  /** No node owns the shard that could be reached before the deadline: the client should try again. */
  unavailable: 'shard_unavailable',
  /** Too few replicas are in sync to acknowledge a write: the client should retry later. */
  tooFewReplicas: 'too_few_copies',
  /** More queries run or wait than the limit allows. */
  tooManyQueries: 'too_many_queries',
  /** A message names a shard that this cluster does not have. */
  unknownShard: 'unknown_shard',
  /** This node has no such section in its configuration. */
  notConfigured: 'not_configured',
} as const;

export function notOwnerError(shard: number, nodeId: string): CodedError {
  return new CodedError(actorErrorCodes.notOwner, `node ${nodeId} does not own shard ${shard}`);
}

export function noTableError(): CodedError {
  return new CodedError(actorErrorCodes.unavailable, 'this node has not received the shard table yet');
}

export function missedDeletionError(nodeId: string, reason?: string): CodedError {
  const text = `${nodeId} has not applied the latest deletion yet`;
  return new CodedError(actorErrorCodes.unavailable, reason === undefined ? text : `${text}: ${reason}`);
}
