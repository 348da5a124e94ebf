/** Reads, saves and deletes the dashboards that the cluster stores. */
import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { useLocation } from 'wouter';
import type { Fields } from '../../../../src/server/dashboards/index.ts';
import {
  type Envelope,
  encodeParams,
  type Owner,
  ownerHeaders,
  postJson,
  request,
  requestWithHeaders,
  tenantHeaders,
} from '../../api/client.ts';
import { useFeatures } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import { download } from '../../lib/download.ts';
import { type CatalogEntry, dashboardPath } from './catalog.ts';

const pathOf = (uid: string) => `api/v1/dashboards/${encodeURIComponent(uid)}`;

/** `etag` is empty for a file. */
export function useDashboard(uid: string, enabled: boolean) {
  return useQuery({
    queryKey: ['dashboard', 'json', uid],
    queryFn: async ({ signal }) => {
      const { body, headers } = await requestWithHeaders<Envelope<Fields> & { entry: CatalogEntry }>(
        pathOf(uid),
        { signal },
      );
      return {
        data: { json: body.data, entry: body.entry, etag: headers.get('etag') ?? '' },
        warnings: body.warnings,
      };
    },
    gcTime: 0,
    enabled,
  });
}

/** Why this user cannot save dashboards, or empty. */
export function useSaveObstacle(): string {
  const features = useFeatures().data?.data;
  const isEditor = useMay('editor');
  if (features && !features.api?.dashboards_api)
    return 'To save dashboards, start the nodes with --web.enable-dashboards-api.';
  return isEditor ? '' : 'Saving needs the role editor.';
}

export interface Place extends Owner {
  /** Absent: that of the dashboard that is replaced. */
  folder?: string;
}

export const onlyIfNew = { 'if-none-match': '*' };

/** Saves under the `conditions` of HTTP, and then opens the dashboard. */
export function useSaveDashboard() {
  const client = useQueryClient();
  const [, navigate] = useLocation();
  return useMutation({
    mutationFn: ({
      json,
      folder,
      tenant,
      team,
      conditions,
    }: Place & { json: Fields; conditions: Record<string, string> }) =>
      postJson<Envelope<{ uid: string }>>(`api/v1/dashboards?${encodeParams({ folder })}`, json, {
        ...ownerHeaders({ tenant, team }),
        ...conditions,
      }),
    onSuccess: ({ data }) => {
      client.removeQueries({ queryKey: ['dashboard'] });
      navigate(dashboardPath(data.uid));
    },
  });
}

export const deleteDashboard = ({ uid, stored }: Pick<CatalogEntry, 'uid' | 'stored'>, etag?: string) =>
  request(pathOf(uid), {
    method: 'DELETE',
    headers: { ...tenantHeaders(stored?.tenant), ...(etag && { 'if-match': etag }) },
  });

export const exportDashboard = (json: Fields) =>
  download(
    `${json['uid'] || 'dashboard'}.json`,
    'application/json',
    `${JSON.stringify(json, undefined, 2)}\n`,
  );
