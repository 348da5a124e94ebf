/** A client whose files need not be there yet: each scrape tries to open it until that succeeds. */
import { errorText } from '../../lib/base/index.ts';
import { quoteGo } from '../../lib/model/index.ts';
import { ScrapeError } from './errors.ts';
import type { createHttpClient, HttpClient } from './http_client.ts';

/** What `create` rejects with fails the scrape. */
export function createLateClient(
  create: typeof createHttpClient,
  ...[config, clock, room]: Parameters<typeof createHttpClient>
): HttpClient {
  let opening: Promise<HttpClient> | undefined;
  return {
    get: async (get) => {
      opening ??= create(config, clock, room);
      try {
        await opening;
      } catch (cause) {
        opening = undefined;
        throw new ScrapeError('request', `Get ${quoteGo(get.url)}: ${errorText(cause)}`, { cause });
      }
      return (await opening).get(get);
    },
    close: async () => (await opening)?.close(),
  };
}
