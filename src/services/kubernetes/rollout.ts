/**
 * Whether a pod that a rollout replaces must keep running. With the `Parallel` policy, Kubernetes deletes it even while a
 * pod with a lower ordinal is down, and ignores the disruption budget.
 */
import type { ClusterParts } from '../../cluster/index.ts';
import type { PodSpec } from './pods.ts';
import type { StatefulSetSpec } from './scaling.ts';

export interface StatefulSet {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
  readonly spec: StatefulSetSpec & {
    readonly podManagementPolicy?: string;
    readonly template?: { readonly spec?: PodSpec };
  };
  readonly status?: { readonly currentRevision?: string; readonly updateRevision?: string };
}

export type RolloutCluster = ClusterParts<'members' | 'nodeId' | 'raft' | 'shards'>;

/** Covers the time from a pod's deletion to its SIGTERM, which the preStop hook delays. */
const signalDelayMsMax = 60_000;

/** Tells a rollout from other deletions, which must not wait: that of a namespace keeps the StatefulSet until its pods are gone. */
export class Rollouts {
  /** The update revision at this node's start. It reveals a rollback, in which both revisions of the status are equal. */
  #firstRevision: string | undefined;
  #seenAtMs = Number.NEGATIVE_INFINITY;

  observe(set: StatefulSet | undefined, nowMs: number): void {
    const { currentRevision, updateRevision } = set?.status ?? {};
    this.#firstRevision ??= updateRevision;
    if (!set?.spec.replicas || set.metadata.deletionTimestamp !== undefined)
      this.#seenAtMs = Number.NEGATIVE_INFINITY;
    else if (updateRevision !== currentRevision || updateRevision !== this.#firstRevision)
      this.#seenAtMs = nowMs;
  }

  /** A rollback to this pod's revision ends the rollout, but does not undo the pod's deletion. */
  causedStop(stopAtMs: number): boolean {
    return this.#seenAtMs >= stopAtMs - signalDelayMsMax;
  }
}

/**
 * The nodes that must return or catch up before this one can stop without taking the quorum or a shard's last in-sync replica.
 * Empty where waiting cannot help, as with two running voters or a single replica.
 */
export function awaitedNodes({ members, nodeId, raft, shards }: RolloutCluster): string[] {
  const staysUp = (id: string): boolean => {
    const member = members.get(id);
    return id !== nodeId && member?.state === 'alive' && member.meta.isStopping !== true;
  };
  const voters = raft.group()?.voters ?? [];
  const losesQuorum = voters.includes(nodeId) && 2 * voters.filter(staysUp).length <= voters.length;
  const awaited = new Set(losesQuorum ? voters.filter((id) => !staysUp(id)) : []);
  for (const { inSync, replicas } of shards.committed?.shards ?? [])
    if (inSync.includes(nodeId) && !inSync.some(staysUp)) for (const id of replicas) awaited.add(id);
  awaited.delete(nodeId);
  return [...awaited].sort();
}

/**
 * For a node that stops because its StatefulSet runs Prometheus again with fewer replicas: the running nodes that keep their pods.
 * They stop first, so that the other nodes' volumes have the newest state of the cluster, which a second takeover starts from.
 */
export function earlierToStop(
  { members, nodeId }: RolloutCluster,
  isRemoved: (id: string) => boolean,
): string[] {
  if (!isRemoved(nodeId)) return [];
  return members
    .all()
    .filter(({ state, meta }) => state === 'alive' && !isRemoved(meta.id))
    .map(({ meta }) => meta.id)
    .sort();
}
