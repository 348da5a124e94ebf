/** Passes the `*.json` entries of labelled ConfigMaps to the dashboard catalog, as Grafana's sidecar does. */
import {
  type DiscoveryDeps,
  type KubernetesObject,
  kubernetesAccess,
  watchKubernetes,
} from '../../collect/discovery/index.ts';
import type { DashboardCatalog } from '../../server/web/index.ts';
import type { KubernetesFlags } from './settings.ts';

type ConfigMap = KubernetesObject & { readonly data?: Readonly<Record<string, string>> };

export function watchDashboards(
  flags: KubernetesFlags,
  deps: DiscoveryDeps,
  catalog: DashboardCatalog,
  signal: AbortSignal,
): void {
  const resource = { apiVersion: 'v1', plural: 'configmaps', labelSelector: flags.operatorDashboardSelector };
  const access = kubernetesAccess(flags.kubernetesKubeconfig);
  const onChange = (): void => {
    const entries = watches
      .flatMap(({ objects }) => [...objects])
      .flatMap(([id, { data = {} }]) =>
        Object.entries(data).map(([key, text]) => [`${id}/${key}`, text] as const),
      );
    catalog.setDocuments(new Map(entries.filter(([path]) => path.endsWith('.json'))));
  };
  const namespaces = flags.operatorNamespaces.length > 0 ? flags.operatorNamespaces : [''];
  const watches = namespaces.map((namespace) =>
    watchKubernetes<ConfigMap>(access, { ...resource, namespace }, deps, onChange, signal),
  );
}
