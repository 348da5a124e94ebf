/** JSON requests with a cloud's bearer token. */
import { errorText } from '../../lib/base/index.ts';
import type { Tokens } from '../../lib/http/index.ts';
import type { ApiClient } from './api_client.ts';
import { ApiError, hasStatus } from './errors.ts';

export type GetJson = <T>(url: string, signal: AbortSignal) => Promise<T>;

/** When the server rejects a token, the request is repeated once. `open` runs at the first request, which fails if it throws. */
export function tokenClient(api: ApiClient, open: () => Tokens): GetJson {
  let tokens: Tokens | undefined;
  const get: GetJson = async (url, signal) => {
    tokens ??= open();
    const token = await tokens.get(signal).catch((cause: unknown) => {
      throw new ApiError(0, `failed to get an access token: ${errorText(cause)}`, { cause });
    });
    return api.json({ url, headers: { authorization: `Bearer ${token}` } }, signal);
  };
  return async (url, signal) => {
    try {
      return await get(url, signal);
    } catch (error) {
      if (!hasStatus(error, 401)) throw error;
      tokens?.refused();
      return get(url, signal);
    }
  };
}
