import { type UseQueryResult, useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { get, isAlertmanagerOnly } from '../../api/client.ts';
import { useAlertmanager, useApi, useHasAlertmanager } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import type { RoutedAlert, RuleGroup } from '../../api/types.ts';
import { mergeAlerts } from './merge_alerts.ts';

export const isAwaited = (query: UseQueryResult) => query.isEnabled && !query.isFetched;

function useOutgoingLabels() {
  const mayReadConfig = useMay('unrestricted');
  return useQuery({
    queryKey: ['outgoing labels'],
    queryFn: async ({ signal }) => {
      if (!mayReadConfig) return { data: { external: {}, unknownNames: [], isRelabeled: true } };
      // Imported here to keep the YAML parser out of the other pages' download.
      const [{ data }, { readOutgoingLabels }] = await Promise.all([
        get<{ yaml: string }>('status/config', {}, signal),
        import('./outgoing_labels.ts'),
      ]);
      return { data: readOutgoingLabels(data.yaml) };
    },
    refetchInterval: 60_000,
    enabled: !isAlertmanagerOnly,
  });
}

/** The active alerts, and the requests that they come from. */
export function useAlerts() {
  const hasAlertmanager = useHasAlertmanager();
  const enabled = hasAlertmanager === true;
  const rules = useApi<{ groups: RuleGroup[] }>('rules', { type: 'alert' }, { refreshMs: 5_000 });
  const routed = useAlertmanager<RoutedAlert[]>('alerts', {}, { enabled });
  const config = useOutgoingLabels();
  const outgoing = config.data?.data;
  const groups = rules.data?.data.groups;
  const alerts = useMemo(
    () => mergeAlerts(groups ?? [], routed.data?.data ?? [], outgoing?.external ?? {}),
    [groups, routed.data, outgoing],
  );
  const isLoading = hasAlertmanager === undefined || [rules, routed, config].some(isAwaited);
  return { alerts, groups, outgoing, rules, routed, config, isLoading };
}
