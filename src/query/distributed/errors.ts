import { CodedError } from '../../lib/base/index.ts';
import { StaleTableError } from '../../lib/model/index.ts';

/** The result is incomplete and the caller does not allow partial responses. */
export class IncompleteResultError extends CodedError {
  override readonly name = 'IncompleteResultError';
  readonly errorType = 'unavailable';

  constructor(warnings: readonly string[]) {
    super('incomplete_answer', `the answer would be incomplete: ${warnings.join('; ')}`);
  }
}

/** A node did not respond and other replicas have some of its shards, so the work is retried at once without it. */
export class ReplicaUnreachableError extends StaleTableError {
  constructor(version: number) {
    super(version, version);
  }
}
