/** Interpretation of a service's response. */
import { NotifyError } from '../errors.ts';
import { truncateCharacters } from './encoding.ts';
import type { PostResponse } from './post_client.ts';

const excerptLengthMax = 1024;

export const excerpt = ({ text }: PostResponse): string => truncateCharacters(text, excerptLengthMax);

/** A body that is not JSON usually comes from a proxy in front of the service, so the attempt is retried. */
export function parseResponse<T>(response: PostResponse): Partial<T> {
  try {
    return JSON.parse(response.text) ?? {};
  } catch (cause) {
    throw new NotifyError('other', true, `the response is not JSON: ${excerpt(response)}`, { cause });
  }
}

/** The error for a 2xx response whose body reports a failure. */
export function rejected(response: PostResponse, options?: { readonly retry: boolean }): NotifyError {
  return new NotifyError(
    'clientError',
    options?.retry ?? false,
    `the service rejected the notification: ${excerpt(response)}`,
  );
}
