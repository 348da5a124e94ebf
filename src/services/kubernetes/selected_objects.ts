/** Watches the Prometheus Operator objects that the flags select. */
import {
  type DiscoveryDeps,
  type KubernetesObject,
  kubernetesAccess,
  watchKubernetes,
} from '../../collect/discovery/index.ts';
import { compareBytes } from '../../lib/model/index.ts';
import type { KubernetesFlags } from './settings.ts';
import { extraOperatorKinds, type OperatorKind, operatorKinds, sloApiVersion } from './translate.ts';

export interface SelectedObject {
  /** `KIND/NAMESPACE/NAME` */
  readonly id: string;
  readonly kind: OperatorKind;
  readonly namespace: string;
  readonly name: string;
  readonly spec: unknown;
}

export interface SelectedObjects {
  /** Whether every watch has completed its first list. */
  isSynced(): boolean;
  list(): SelectedObject[];
}

type CustomResource = KubernetesObject & { readonly spec?: unknown };

const apiVersionOf = (kind: OperatorKind): string =>
  kind === 'PrometheusServiceLevel'
    ? sloApiVersion
    : `monitoring.coreos.com/${extraOperatorKinds.some((extra) => extra === kind) ? 'v1alpha1' : 'v1'}`;

export function watchSelectedObjects(
  flags: KubernetesFlags,
  deps: DiscoveryDeps,
  onChange: () => void,
  signal: AbortSignal,
): SelectedObjects {
  const access = kubernetesAccess(flags.kubernetesKubeconfig);
  const watch = (resource: Parameters<typeof watchKubernetes>[1]) =>
    watchKubernetes<CustomResource>(access, resource, deps, onChange, signal);
  const scopes = flags.operatorNamespaces.length > 0 ? [...new Set(flags.operatorNamespaces)] : [''];
  const common = {
    labelSelector: flags.operatorSelector,
    optional: true,
  };
  const watches = [...operatorKinds, ...new Set(flags.operatorExtraKinds)].flatMap((kind) =>
    scopes.map((namespace) => ({
      kind,
      view: watch({ ...common, apiVersion: apiVersionOf(kind), namespace, plural: `${kind.toLowerCase()}s` }),
    })),
  );
  const labelSelector = flags.operatorNamespaceSelector;
  const namespaces =
    labelSelector === '' ? undefined : watch({ apiVersion: 'v1', plural: 'namespaces', labelSelector });
  return {
    isSynced: () => watches.every(({ view }) => view.isSynced) && (namespaces?.isSynced ?? true),
    list() {
      const allowed =
        namespaces && new Set([...namespaces.objects.values()].map(({ metadata }) => metadata.name));
      return watches
        .flatMap(({ kind, view }) =>
          [...view.objects.values()].map(({ metadata: { namespace = '', name }, spec }) => {
            return { id: `${kind}/${namespace}/${name}`, kind, namespace, name, spec };
          }),
        )
        .filter(({ namespace }) => allowed?.has(namespace) ?? true)
        .sort((a, b) => compareBytes(a.id, b.id));
    },
  };
}
