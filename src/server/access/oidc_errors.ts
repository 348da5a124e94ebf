/** Describes the errors of the OpenID Connect libraries. */
import { errorText } from '../../lib/base/index.ts';

interface OAuthError {
  readonly error?: unknown;
  readonly error_description?: unknown;
}

const descriptionLengthMax = 1_000;

/** The provider's error code and description, or else the underlying failure. */
export function reasonOf(failure: unknown): string {
  const { cause } = failure as Error;
  // A WWW-Authenticate header arrives as a list of challenges.
  const { error, error_description: description }: OAuthError =
    (Array.isArray(cause) && cause[0]?.parameters) || failure;
  if (cause instanceof Response) return `HTTP status ${cause.status}`;
  if (typeof error !== 'string') return errorText(cause instanceof Error ? cause : failure);
  const details = typeof description === 'string' ? `: ${description.slice(0, descriptionLengthMax)}` : '';
  const advice =
    error === 'invalid_scope' ? '; set oidc.scopes to the scopes that this client may request' : '';
  return error + details + advice;
}
