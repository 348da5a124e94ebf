import {
  type ExtraKind,
  extraOperatorKinds,
  type KubernetesFlags,
  parseLimit,
  parsePodName,
} from '../../services/kubernetes/index.ts';
import type { ClusterFlags } from './cluster_flags.ts';
import { identity, oneOf, parseSwitch } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

function namespaces(text: string): string[] {
  const names = text.split(',');
  if (names.every((name) => /^[a-z0-9][a-z0-9-]{0,62}$/.test(name))) return names;
  throw new Error('not a valid namespace name');
}

function extraKinds(text: string): ExtraKind[] {
  return text.split(',').map((name) => {
    const kind = extraOperatorKinds.find((each) => each === name);
    if (kind === undefined) throw new Error(`expected ${extraOperatorKinds.join(' or ')}`);
    return kind;
  });
}

function labelName(text: string): string {
  if (/^([a-zA-Z]\w*)?$/.test(text)) return text;
  throw new Error('not a valid label name');
}

function podName(text: string): string {
  if (text === '' || parsePodName(text) !== undefined) return text;
  throw new Error("expected the name of a StatefulSet's pod, such as prometheus-main-0");
}

const limits = (text: string): string[] => text.split(',').filter(parseLimit);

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
  kubernetesPod: {
    name: 'kubernetes.pod',
    group: 'Kubernetes',
    help: 'Name of this pod. The pods of its StatefulSet that have this flag form one cluster, and need no --cluster.join.',
    value: 'name',
    initial: '',
    parse: podName,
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
  operatorExtraKinds: {
    name: 'operator.extra-kind',
    group: 'Kubernetes',
    help: 'Also read ScrapeConfig, AlertmanagerConfig or PrometheusServiceLevel objects. Repeatable.',
    value: 'kind',
    initial: [],
    parse: extraKinds,
    repeatable: true,
  },
  operatorServiceAccountNamespaces: {
    name: 'operator.service-account-namespace',
    group: 'Kubernetes',
    help: "Let the objects in this namespace send the node's service account token to their targets. Repeatable.",
    value: 'name',
    initial: [],
    parse: namespaces,
    repeatable: true,
  },
  operatorMatcherStrategy: {
    name: 'operator.alertmanager-matcher-strategy',
    group: 'Kubernetes',
    help: 'OnNamespace confines an AlertmanagerConfig to the alerts of its namespace; None does not.',
    value: 'type',
    initial: 'OnNamespace',
    parse: oneOf(['OnNamespace', 'None']),
  },
  operatorEnforcedNamespaceLabel: {
    name: 'operator.enforced-namespace-label',
    group: 'Kubernetes',
    help: "Set this label to the object's namespace on its series and alerts, and confine its rules to it.",
    value: 'label',
    initial: '',
    parse: labelName,
  },
  operatorUnenforcedNamespaces: {
    name: 'operator.unenforced-namespace',
    group: 'Kubernetes',
    help: 'Exempt the objects in this namespace from the enforced label. Repeatable.',
    value: 'name',
    initial: [],
    parse: namespaces,
    repeatable: true,
  },
  operatorEnforcedLimits: {
    name: 'operator.enforced-limit',
    group: 'Kubernetes',
    help: "Upper bound for a limit of the objects' jobs, such as sampleLimit=10000. Repeatable.",
    value: 'name=value',
    initial: [],
    parse: limits,
    repeatable: true,
  },
  operatorDashboardSelector: {
    name: 'operator.dashboard-selector',
    group: 'Kubernetes',
    help: 'Show the dashboards in ConfigMaps that match this label selector, such as grafana_dashboard.',
    value: 'selector',
    initial: '',
    parse: identity,
  },
};

/** The flags that `--kubernetes.pod` replaces. Two StatefulSets get two cluster names, so their nodes never join each other. */
export function podOverrides(
  pod: string,
): Pick<
  KubernetesFlags & ClusterFlags,
  'nodeId' | 'clusterName' | 'kubernetesStatefulSet' | 'clusterJoin' | 'clusterExpect'
> {
  const statefulSet = parsePodName(pod)?.statefulSet ?? '';
  return {
    nodeId: pod,
    clusterName: statefulSet,
    kubernetesStatefulSet: statefulSet,
    clusterJoin: [],
    clusterExpect: 1,
  };
}

export function ineffectiveOperatorFlags(flags: KubernetesFlags): string[] {
  if (flags.operatorEnable) return [];
  return (
    [
      'operatorSelector',
      'operatorNamespaceSelector',
      'operatorNamespaces',
      'operatorExtraKinds',
      'operatorServiceAccountNamespaces',
      'operatorEnforcedNamespaceLabel',
      'operatorUnenforcedNamespaces',
      'operatorEnforcedLimits',
      'operatorDashboardSelector',
    ] as const
  )
    .filter((key) => flags[key].length > 0)
    .map((key) => `--${kubernetesFlags[key].name} has no effect without --operator.enable`);
}
