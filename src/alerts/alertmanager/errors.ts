import { CodedError, errorText } from '../../lib/base/index.ts';

export class BadSilenceError extends CodedError {
  override readonly name = 'BadSilenceError';
  constructor(reason: string, options?: { cause?: unknown }) {
    super('bad_silence', `invalid silence: ${reason}`, options);
  }
}

export class SilenceNotFoundError extends CodedError {
  override readonly name = 'SilenceNotFoundError';
  constructor(id: string) {
    super('silence_not_found', `silence ${id} not found`);
  }
}

/** A body posted to the API has the wrong form. */
export class BadAlertError extends CodedError {
  override readonly name = 'BadAlertError';
  constructor(reason: string) {
    super('bad_alert', reason);
  }
}

/** A service that asks for a longer wait must not hold back pages for it. */
export const retryAfterMsMax = 60_000;

/** A notification that was not delivered. */
export class NotifyError extends CodedError {
  override readonly name = 'NotifyError';
  readonly reason: FailureReason;
  readonly retry: boolean;
  /** The wait that the service asks for before the next attempt. */
  readonly retryAfterMs: number | undefined;
  /** The service itself may not have responded, so the cause may be this node's own. */
  readonly isUnanswered: boolean;

  constructor(
    reason: FailureReason,
    retry: boolean,
    message: string,
    options?: { cause?: unknown; retryAfterMs?: number | undefined; isUnanswered?: boolean },
  ) {
    super('notify_failed', message, options);
    this.reason = reason;
    this.retry = retry;
    this.retryAfterMs = options?.retryAfterMs && Math.min(options.retryAfterMs, retryAfterMsMax);
    this.isUnanswered = options?.isUnanswered ?? false;
  }
}

/** Alertmanager's values of the `reason` label of failed notifications. */
export type FailureReason =
  | 'authError'
  | 'rateLimited'
  | 'clientError'
  | 'serverError'
  | 'contextCanceled'
  | 'contextDeadlineExceeded'
  | 'other';

/** Any other error, such as that of a missing secret file, is final on this node. */
export function toNotifyError(error: unknown): NotifyError {
  return error instanceof NotifyError
    ? error
    : new NotifyError('other', false, errorText(error), { cause: error, isUnanswered: true });
}
