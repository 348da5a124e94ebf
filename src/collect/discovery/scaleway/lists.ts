/** The paged lists of Scaleway's APIs. */
import { type ApiClient, allPages, listIn, queryString } from '../api_client.ts';

type Query = Parameters<typeof queryString>[0];

/** Collects the list at `path`. The response's field has the name of the path's last part. */
export type ListAll = <T>(path: string, query?: Query) => Promise<T[]>;

export function scalewayLists(apiUrl: string, api: ApiClient, signal: AbortSignal): ListAll {
  return <T>(path: string, query: Query = {}) => {
    // The Instance API names the page size differently, and has the total in a header.
    const size = path.startsWith('instance/') ? 'per_page' : 'page_size';
    let count = 0;
    return allPages(async (token) => {
      const page = token || '1';
      const url = `${apiUrl.replace(/\/$/, '')}/${path}?${queryString({ ...query, page, [size]: '100' })}`;
      const { body, headers } = await api.jsonResponse<{ total_count?: number }>({ url }, signal);
      const items = listIn<T>(body, path.split('/').at(-1));
      count += items.length;
      const hasMore = items.length > 0 && count < Number(headers['x-total-count'] ?? body.total_count);
      return { items, next: hasMore ? String(Number(page) + 1) : undefined };
    });
  };
}
