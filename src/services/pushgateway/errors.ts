import { CodedError } from '../../lib/base/index.ts';

/** A request that the Pushgateway refuses, with the HTTP status of the response. */
export class PushError extends CodedError {
  override readonly name = 'PushError';
  readonly statusCode: number;

  constructor(statusCode: number, message: string) {
    super('push_refused', message);
    this.statusCode = statusCode;
  }
}

/** The only kind of refusal that sets the group's `push_failure_time_seconds`. */
export class InconsistentPush extends PushError {
  constructor(reason: string) {
    super(400, `pushed metrics are invalid or inconsistent with existing metrics: ${reason}`);
  }
}
