import { identity, parseSwitch } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

export interface KubernetesFlags {
  /** Empty for in-cluster access. */
  readonly kubernetesKubeconfig: string;
  readonly kubernetesNodeName: string;
  readonly kubernetesStatefulSet: string;
  readonly operatorEnable: boolean;
  readonly operatorSelector: string;
  readonly operatorNamespaceSelector: string;
  /** Empty for all namespaces. */
  readonly operatorNamespaces: readonly string[];
}

function namespaces(text: string): string[] {
  const names = text.split(',');
  if (names.every((name) => /^[a-z0-9][a-z0-9-]{0,62}$/.test(name))) return names;
  throw new Error('not a valid namespace name');
}

export const kubernetesFlags: FlagsOf<KubernetesFlags> = {
  kubernetesKubeconfig: {
    name: 'kubernetes.kubeconfig',
    group: 'Kubernetes',
    help: "Kubeconfig file for the flags in this group. Defaults to the pod's service account.",
    value: 'path',
    initial: '',
    parse: identity,
    isFile: true,
  },
  kubernetesNodeName: {
    name: 'kubernetes.node-name',
    group: 'Kubernetes',
    help: 'Kubernetes node whose topology.kubernetes.io/zone label is the default of --node.zone.',
    value: 'name',
    initial: '',
    parse: identity,
  },
  kubernetesStatefulSet: {
    name: 'kubernetes.statefulset',
    group: 'Kubernetes',
    help: 'StatefulSet of this pod, whose name must be the node ID. Nodes beyond its replicas drain before they stop.',
    value: 'name',
    initial: '',
    parse: identity,
  },
  operatorEnable: {
    name: 'operator.enable',
    group: 'Kubernetes',
    help: 'Read ServiceMonitor, PodMonitor, Probe and PrometheusRule objects. Set it on every node.',
    initial: false,
    parse: parseSwitch,
  },
  operatorSelector: {
    name: 'operator.selector',
    group: 'Kubernetes',
    help: 'Read only the objects that match this label selector.',
    value: 'selector',
    initial: '',
    parse: identity,
  },
  operatorNamespaceSelector: {
    name: 'operator.namespace-selector',
    group: 'Kubernetes',
    help: 'Read only the objects in namespaces that match this label selector.',
    value: 'selector',
    initial: '',
    parse: identity,
  },
  operatorNamespaces: {
    name: 'operator.namespace',
    group: 'Kubernetes',
    help: 'Read only the objects in this namespace. Repeatable.',
    value: 'name',
    initial: [],
    parse: namespaces,
    repeatable: true,
  },
};

export function ineffectiveOperatorFlags(flags: KubernetesFlags): string[] {
  if (flags.operatorEnable) return [];
  return (['operatorSelector', 'operatorNamespaceSelector', 'operatorNamespaces'] as const)
    .filter((key) => flags[key].length > 0)
    .map((key) => `--${kubernetesFlags[key].name} has no effect without --operator.enable`);
}
