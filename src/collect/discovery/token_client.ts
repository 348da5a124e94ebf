/** JSON requests with a bearer token from a cloud vendor's credential library. */
import { type Clock, errorText } from '../../lib/base/index.ts';
import type { ApiClient } from './api_client.ts';
import { ApiError, hasStatus } from './errors.ts';
import { withDeadline } from './waiting.ts';

/** Returns a cached token, and renews it before it expires. */
export type TokenSource = () => Promise<string>;
export type GetJson = <T>(url: string, signal: AbortSignal) => Promise<T>;

/** When the server rejects a token, the request is repeated once with a new source. */
export function tokenClient(api: ApiClient, clock: Clock, openSource: () => Promise<TokenSource>): GetJson {
  let source: TokenSource | undefined;
  const get: GetJson = async (url, signal) => {
    const token = await withDeadline(clock, signal, async () => {
      source ??= await openSource();
      return source();
    }).catch((cause: unknown) => {
      source = undefined;
      throw new ApiError(0, `failed to get an access token: ${errorText(cause)}`, { cause });
    });
    return api.json({ url, headers: { authorization: `Bearer ${token}` } }, signal);
  };
  return async (url, signal) => {
    try {
      return await get(url, signal);
    } catch (error) {
      if (!hasStatus(error, 401)) throw error;
      source = undefined;
      return get(url, signal);
    }
  };
}
