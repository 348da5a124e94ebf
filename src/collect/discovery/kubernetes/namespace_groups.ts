/** The target groups of one role in one namespace, or in all. A group is rebuilt only when an object behind it changes. */
import type { KubernetesRole, KubernetesSdConfig } from '../config/kubernetes.ts';
import { metaLabels } from '../meta_labels.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import type { TargetGroup } from '../target_group.ts';
import { endpointSliceTargets, endpointsTargets } from './endpoints.ts';
import { ingressTargets } from './ingress.ts';
import { nodeTargets } from './node.ts';
import {
  type Kind,
  type KubernetesObject,
  type ObjectTargets,
  objectKey,
  objectMeta,
  type RoleContext,
} from './objects.ts';
import { compactPod, podTargets } from './pod.ts';
import { serviceTargets } from './service.ts';
import { type KubernetesResource, type WatchedObjects, watchKubernetes } from './watch.ts';

const metadataOnly = ({ metadata }: KubernetesObject): KubernetesObject => ({ metadata });

const resources: Readonly<Record<Kind, KubernetesResource>> = {
  node: { apiVersion: 'v1', plural: 'nodes', namespace: '' },
  namespace: { apiVersion: 'v1', plural: 'namespaces', namespace: '' },
  pod: { apiVersion: 'v1', plural: 'pods', compact: compactPod },
  service: { apiVersion: 'v1', plural: 'services' },
  endpoints: { apiVersion: 'v1', plural: 'endpoints' },
  endpointslice: { apiVersion: 'discovery.k8s.io/v1', plural: 'endpointslices' },
  ingress: { apiVersion: 'networking.k8s.io/v1', plural: 'ingresses' },
  replicaset: { apiVersion: 'apps/v1', plural: 'replicasets', compact: metadataOnly },
  job: { apiVersion: 'batch/v1', plural: 'jobs', compact: metadataOnly },
};

interface Role {
  readonly kinds: readonly Kind[];
  targets(object: KubernetesObject, context: RoleContext): ObjectTargets;
}

const roles: Readonly<Record<KubernetesRole, Role>> = {
  node: { kinds: ['node'], targets: nodeTargets },
  pod: { kinds: ['pod'], targets: podTargets },
  service: { kinds: ['service'], targets: serviceTargets },
  endpoints: { kinds: ['endpoints', 'service', 'pod'], targets: endpointsTargets },
  endpointslice: { kinds: ['endpointslice', 'service', 'pod'], targets: endpointSliceTargets },
  ingress: { kinds: ['ingress'], targets: ingressTargets },
};

type Config = KubernetesSdConfig & { readonly role: KubernetesRole };
type Watch = WatchedObjects<KubernetesObject>;

const selectsNodes = ({ selectors }: Config): boolean => selectors.some(({ role }) => role === 'node');

function watchedKinds(config: Config): Kind[] {
  const { role, attachMetadata } = config;
  const kinds = [...roles[role].kinds];
  if (attachMetadata.namespace && role !== 'node') kinds.push('namespace');
  if (!kinds.includes('pod')) return kinds;
  if (attachMetadata.node || selectsNodes(config)) kinds.push('node');
  if (attachMetadata.deployment) kinds.push('replicaset');
  if (attachMetadata.cronjob) kinds.push('job');
  return kinds;
}

interface Lookup {
  readonly watch: Watch;
  readonly key: string;
  readonly found: KubernetesObject | undefined;
}
interface BuiltGroup {
  readonly group: TargetGroup;
  readonly lookups: readonly Lookup[];
}

const isCurrent = ({ watch, key, found }: Lookup): boolean => watch.objects.get(key) === found;

export class NamespaceGroups {
  readonly #config: Config;
  readonly #watches = new Map<Kind, Watch>();
  readonly #built = new WeakMap<KubernetesObject, BuiltGroup>();

  constructor(
    config: Config,
    namespace: string,
    deps: DiscoveryDeps,
    onChange: () => void,
    signal: AbortSignal,
  ) {
    this.#config = config;
    for (const kind of watchedKinds(config)) {
      const selector = config.selectors.find(({ role }) => role === kind);
      const resource = {
        namespace,
        ...resources[kind],
        role: kind,
        labelSelector: selector?.label,
        fieldSelector: selector?.field,
      };
      this.#watches.set(kind, watchKubernetes(config, resource, deps, onChange, signal));
    }
  }

  get isSynced(): boolean {
    return [...this.#watches.values()].every(({ isSynced }) => isSynced);
  }

  get isForbidden(): boolean {
    return [...this.#watches.values()].some(({ isForbidden }) => isForbidden);
  }

  *groups(): Generator<TargetGroup> {
    // A copy, because the watch goes on while the caller yields to the event loop.
    for (const object of [...(this.#watches.get(this.#config.role)?.objects.values() ?? [])]) {
      const cached = this.#built.get(object);
      const { group } = cached?.lookups.every(isCurrent) ? cached : this.#build(object);
      if (group.targets.length > 0) yield group;
    }
  }

  #build(object: KubernetesObject): BuiltGroup {
    const { role, attachMetadata } = this.#config;
    const lookups: Lookup[] = [];
    const find = <T extends KubernetesObject>(
      kind: Kind,
      name: string | undefined,
      namespace?: string,
    ): T | undefined => {
      const watch = this.#watches.get(kind);
      if (watch === undefined || name === undefined) return undefined;
      const key = objectKey(name, namespace);
      const found = watch.objects.get(key);
      lookups.push({ watch, key, found });
      return found as T | undefined;
    };
    const { name, namespace } = object.metadata;
    const { labels, targets } = roles[role].targets(object, {
      find,
      attachMetadata,
      selectsNodes: selectsNodes(this.#config),
    });
    const group = {
      source: `${role}/${objectKey(name, namespace)}`,
      labels: metaLabels(
        'kubernetes',
        Object.assign(labels, { namespace }, objectMeta('namespace', find('namespace', namespace))),
      ),
      targets: targets.map((target) => metaLabels('kubernetes', target)),
    };
    const built = { group, lookups };
    this.#built.set(object, built);
    return built;
  }
}
