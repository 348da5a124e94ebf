/**
 * What can go wrong in a scrape, with stable codes. The message is what the targets page shows as
 * `lastError`, so where Prometheus has a well-known text for the same failure it is used.
 */
import { CodedError } from '../../lib/base/index.ts';

/** A body that is not what its format allows. */
export class ExpositionError extends CodedError {
  override readonly name = 'ExpositionError';

  constructor(reason: string) {
    super('bad_exposition', reason);
  }
}

export type ScrapeErrorCode =
  | 'body_room'
  | 'body_size_limit'
  | 'bucket_limit'
  | 'content_type'
  | 'failure_log'
  | 'http_status'
  | 'label_limit'
  | 'request'
  | 'route_lost'
  | 'sample_limit'
  | 'series_name'
  | 'target'
  | 'timeout';

/** Whether the target gave no complete response, which may be the fault of this node. */
export const isUnanswered = (error: unknown): boolean =>
  error instanceof ScrapeError && (error.code === 'request' || error.code === 'timeout');

/** Whether the scrape failed for a reason that says nothing about the target, and so stores nothing. */
export const isSkipped = (error: unknown): boolean =>
  error instanceof ScrapeError && (error.code === 'body_room' || error.code === 'route_lost');

export class ScrapeError extends CodedError {
  override readonly name = 'ScrapeError';
  declare readonly code: ScrapeErrorCode;
  /** The HTTP status, with the code `http_status`. */
  readonly status: number | undefined;

  constructor(
    code: ScrapeErrorCode,
    message: string,
    options?: { cause?: unknown; status?: number | undefined },
  ) {
    super(code, message, options);
    this.status = options?.status;
  }
}
