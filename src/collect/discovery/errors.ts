/** The errors of discovery: invalid target lists, and failed requests for them. */
import { CodedError, errorText } from '../../lib/base/index.ts';

/** A list of target groups (file, HTTP answer) that is not one. */
export class BadTargetsError extends CodedError {
  override readonly name = 'BadTargetsError';
  constructor(message: string, options?: { cause?: unknown }) {
    super('bad_target_groups', message, options);
  }
}

/** No list of targets came from a URL. */
export class HttpDiscoveryError extends CodedError {
  override readonly name = 'HttpDiscoveryError';
  constructor(message: string, options?: { cause?: unknown }) {
    super('http_discovery', message, options);
  }
}

/** A request to a provider's API failed. */
export class ApiError extends CodedError {
  override readonly name = 'ApiError';
  /** The HTTP status, 429 for any kind of throttling, or 0 without a usable response. */
  readonly status: number;

  constructor(status: number, message: string, options?: { cause?: unknown }) {
    super('discovery_api', message, options);
    this.status = status;
  }
}

/** Says what `error` has prevented, and keeps its status. */
export const failureOf = (action: string, error: unknown): ApiError =>
  new ApiError(error instanceof ApiError ? error.status : 0, `failed to ${action}: ${errorText(error)}`);

export const hasStatus = (error: unknown, status: number): boolean =>
  error instanceof ApiError && error.status === status;

/** Whether the provider has responded. An HttpDiscoveryError has a cause only if its request failed. */
export const isRefusal = (error: unknown): boolean =>
  error instanceof BadTargetsError ||
  (error instanceof ApiError && error.status > 0) ||
  (error instanceof HttpDiscoveryError && error.cause === undefined);
