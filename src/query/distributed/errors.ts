import { CodedError } from '../../lib/base/index.ts';

/** The executor knows a newer shard table in which the asked shards have moved; ask again by that table. */
export class StaleTableError extends CodedError {
  override readonly name = 'StaleTableError';
  readonly asked: number;
  readonly known: number;

  constructor(asked: number, known: number) {
    super('stale_table', `shards were chosen by table version ${asked}, version ${known} has moved them`);
    this.asked = asked;
    this.known = known;
  }
}

/** The answer lacks data and the caller asked for all or nothing. */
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
