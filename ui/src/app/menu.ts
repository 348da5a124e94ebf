import { useState } from 'react';
import { useApi, useFlags } from '../api/hooks.ts';
import { allows, useSession } from '../api/session.ts';
import { uncounted } from '../pages/status/series_counts.ts';
import { sections } from './routes.ts';

/** The entries of the navigation, each with the pages that are of use to this user. */
export function useMenu(currentPath: string) {
  const session = useSession();
  const options = { enabled: allows(session, 'unrestricted'), refreshMs: 60_000 };
  const hasPushgateway = useFlags().data?.data['web.enable-pushgateway'] === 'true';
  const [start] = useState(Math.floor(Date.now() / 1000) - 600);
  const pushed = { 'match[]': 'push_time_seconds', start, limit: 1, ...uncounted };
  const isUsed: Record<string, boolean> = {
    '/senders': Boolean(useApi<unknown[]>('status/senders', {}, options).data?.data.length),
    '/push-groups': Boolean(
      useApi<unknown[]>('series', pushed, { ...options, enabled: hasPushgateway }).data?.data.length,
    ),
    '/audit': session.enabled,
  };
  return sections.map(({ name, entries }) => ({
    name,
    entries: entries.map((pages) =>
      pages.filter(
        ({ needs, path }) => allows(session, needs) && (isUsed[path] !== false || path === currentPath),
      ),
    ),
  }));
}
