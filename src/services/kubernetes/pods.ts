/**
 * Which pods of a StatefulSet are nodes. While a rollout replaces Prometheus, some of them still run Prometheus, so the
 * number of replicas does not say how many nodes can bootstrap.
 */
import type { KubernetesObject } from '../../collect/discovery/index.ts';
import type { StatefulSetSpec } from './scaling.ts';

export interface PodSpec {
  readonly containers?: readonly {
    readonly args?: readonly string[];
    readonly env?: readonly { readonly name: string }[];
  }[];
}

interface Pod extends KubernetesObject {
  readonly spec?: PodSpec;
  readonly status?: { readonly podIP?: string };
}

export interface PodSummary extends KubernetesObject {
  readonly isNode: boolean;
  readonly ip: string | undefined;
}

/** `prometheus-main-2` is the pod with ordinal 2 of the StatefulSet `prometheus-main`. Undefined for a name without an ordinal. */
export function parsePodName(name: string): { statefulSet: string; ordinal: number } | undefined {
  const [, statefulSet, digits] = /^([a-z\d][a-z\d.-]*)-(\d+)$/.exec(name) ?? [];
  return statefulSet === undefined ? undefined : { statefulSet, ordinal: Number(digits) };
}

/** A node is known by its `--kubernetes.pod`, because the image may have any name. */
export function runsNode(spec: PodSpec | undefined): boolean {
  return (spec?.containers ?? []).some(
    ({ args = [], env = [] }) =>
      env.some(({ name }) => name === 'TORCHRING_KUBERNETES_POD') ||
      args.some((word) => /^--?kubernetes\.pod(=|$)/.test(word)),
  );
}

export function summarizePod({ metadata: { name, namespace = '' }, spec, status }: Pod): PodSummary {
  return { metadata: { name, namespace }, isNode: runsNode(spec), ip: status?.podIP };
}

/**
 * How many nodes bootstrap the cluster: every replica that runs a node or has no pod yet. A node that already belongs to a
 * cluster takes no part in a bootstrap, so new pods that cannot reach it never form a second cluster. A majority would not do,
 * because two nodes may be scaled to five. 0 if `self` has been scaled away, and may only join.
 */
export function bootstrapSize(self: string, spec: StatefulSetSpec, pods: readonly PodSummary[]): number {
  const { replicas = 0, ordinals: { start = 0 } = {} } = spec;
  const isReplica = (name: string): boolean => {
    const ordinal = parsePodName(name)?.ordinal ?? -1;
    return ordinal >= start && ordinal < start + replicas;
  };
  if (!isReplica(self)) return 0;
  const others = pods.filter(({ metadata: { name }, isNode }) => !isNode && name !== self && isReplica(name));
  return replicas - others.length;
}
