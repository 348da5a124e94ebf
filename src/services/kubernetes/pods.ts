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
  readonly metadata: KubernetesObject['metadata'] & { readonly deletionTimestamp?: string };
  readonly spec?: PodSpec;
  readonly status?: { readonly podIP?: string };
}

export interface PodSummary extends KubernetesObject {
  readonly isNode: boolean;
  readonly isTerminating: boolean;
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

export function summarizePod({ metadata, spec, status }: Pod): PodSummary {
  const { name, namespace = '', deletionTimestamp } = metadata;
  return {
    metadata: { name, namespace },
    isNode: runsNode(spec),
    isTerminating: deletionTimestamp !== undefined,
    ip: status?.podIP,
  };
}

function isReplica(name: string, { replicas = 0, ordinals: { start = 0 } = {} }: StatefulSetSpec): boolean {
  const ordinal = parsePodName(name)?.ordinal ?? -1;
  return ordinal >= start && ordinal < start + replicas;
}

/**
 * The IP addresses of the other nodes, ready or not. One that is scaled away counts, because it may still drain. One that is being
 * replaced neither calls nor is called: if all pods lose their files together, the new ones would join its cluster, whose quorum is gone.
 */
export function seedsAmong(self: string, spec: StatefulSetSpec, pods: readonly PodSummary[]): string[] {
  const replaced = pods.filter(
    ({ metadata, isTerminating }) => isTerminating && isReplica(metadata.name, spec),
  );
  if (replaced.some(({ metadata }) => metadata.name === self)) return [];
  return pods.flatMap((pod) =>
    pod.isNode && pod.ip && pod.metadata.name !== self && !replaced.includes(pod) ? [pod.ip] : [],
  );
}

/**
 * How many nodes bootstrap the cluster: every replica that runs a node or has no pod yet. A node that already belongs to a
 * cluster takes no part in a bootstrap, so new pods that cannot reach it never form a second cluster. A majority would not do,
 * because two nodes may be scaled to five. 0 if `self` has been scaled away, and may only join.
 */
export function bootstrapSize(self: string, spec: StatefulSetSpec, pods: readonly PodSummary[]): number {
  if (!isReplica(self, spec)) return 0;
  const others = pods.filter(
    ({ metadata: { name }, isNode }) => !isNode && name !== self && isReplica(name, spec),
  );
  return (spec.replicas ?? 0) - others.length;
}
