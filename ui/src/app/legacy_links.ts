import { alertLink } from '../lib/alert_link.ts';
import { parseFilter } from '../lib/matchers.ts';

/** Translates the URLs of Prometheus, Alertmanager and earlier releases, which live on in notifications and bookmarks. */
export function legacyRedirect(path: string, search: string, hash: string, home: string): string | undefined {
  if (hash.startsWith('#/')) return alertmanagerRoute(hash.slice(2));
  if (path === '/graph') return `/query${search}`;
  const alert = path === '/alerts' && new URLSearchParams(search).get('alert');
  if (alert)
    return alertLink(Object.fromEntries(parseFilter(alert).matchers.map(({ name, value }) => [name, value])));
  return path === '/' ? home + search : undefined;
}

function alertmanagerRoute(route: string): string {
  const [path = '', ...query] = route.split('?');
  const [page, id, action] = path.split('/');
  const params = new URLSearchParams(query.join('?'));
  if (page === 'status') return '/alertmanager-discovery';
  if (page === 'silences' && id === 'new') {
    params.set('new', params.get('filter') ?? '{}');
    params.delete('filter');
  } else if (page === 'silences' && id) {
    params.set(action === 'edit' ? 'edit' : 'filter', id);
  }
  return `/${page === 'silences' ? page : 'alerts'}${params.size > 0 ? `?${params}` : ''}`;
}
