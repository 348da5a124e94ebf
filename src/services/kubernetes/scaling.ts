/** Keeps the cluster's members equal to the pods of a StatefulSet. It needs no hook, so every way of scaling works. */

import { type ClusterParts, isLiving } from '../../cluster/index.ts';
import { errorText, type Logger } from '../../lib/base/index.ts';

export interface StatefulSetSpec {
  readonly replicas?: number;
  readonly ordinals?: { readonly start?: number };
}

export type ScalingCluster = ClusterParts<'admin' | 'members' | 'nodeId' | 'raft'>;

export interface ScalingDeps {
  readonly name: string;
  readonly cluster: ScalingCluster;
  readonly log: Logger;
  /** Stops the process, which Kubernetes then starts again. */
  readonly restart: () => void;
  /** Whether the number of nodes that bootstrap has changed for another reason than `replicas`. */
  readonly isSizeStale?: () => boolean;
}

const catchUpMs = 2_000;

export class Scaling {
  readonly #deps: ScalingDeps;
  /** A node is readmitted after a start or a cancelled scale-down. An operator's drain of a running node stays. */
  #needsReadmission = true;
  #firstReplicas: number | undefined;
  #lastFailure = '';

  constructor(deps: ScalingDeps) {
    this.#deps = deps;
  }

  /** Scaling to zero and uninstalling stop the whole cluster, and remove no member. */
  isRemoved(nodeId: string, spec: StatefulSetSpec | undefined): boolean {
    const prefix = `${this.#deps.name}-`;
    const digits = nodeId.slice(prefix.length);
    if (!spec?.replicas || !nodeId.startsWith(prefix) || !/^\d+$/.test(digits)) return false;
    const index = Number(digits) - (spec.ordinals?.start ?? 0);
    return index < 0 || index >= spec.replicas;
  }

  #status(nodeId: string): string | undefined {
    const { members } = this.#deps.cluster;
    return members.committed().some(({ id }) => id === nodeId) ? members.statusOf(nodeId) : undefined;
  }

  /** Whether this node is scaled away, but the cluster still needs its shards or its vote. */
  mustStay(spec: StatefulSetSpec | undefined): boolean {
    const { cluster } = this.#deps;
    const status = this.#status(cluster.nodeId);
    if (!this.isRemoved(cluster.nodeId, spec) || status === undefined) return false;
    return (
      status === 'active' ||
      status === 'draining' ||
      cluster.raft.group()?.voters.includes(cluster.nodeId) === true
    );
  }

  /** `spec` is undefined while it is unknown or may be out of date. Never rejects: the next step retries. */
  async step(spec: StatefulSetSpec | undefined): Promise<void> {
    const { cluster, log, restart } = this.#deps;
    if (!spec?.replicas) return;
    this.#firstReplicas ??= spec.replicas;
    if (cluster.raft.group() === undefined) {
      if (spec.replicas === this.#firstReplicas && !this.#deps.isSizeStale?.()) return;
      log.info(
        { replicas: spec.replicas },
        'Scaled before the bootstrap; restarting to read the new cluster size',
      );
      return restart();
    }
    try {
      await this.#updateSelf(this.isRemoved(cluster.nodeId, spec));
      if (cluster.raft.isLeader()) await this.#removeStopped(spec);
      this.#lastFailure = '';
    } catch (error) {
      const err = errorText(error);
      if (err !== this.#lastFailure)
        log.warn({ err }, "Failed to apply the StatefulSet's replicas; retrying");
      this.#lastFailure = err;
    }
  }

  async #updateSelf(isRemoved: boolean): Promise<void> {
    const { cluster, log } = this.#deps;
    if (isRemoved) {
      this.#needsReadmission = true;
      if (this.#status(cluster.nodeId) !== 'active') return;
      await cluster.admin.setMember(cluster.nodeId, 'draining');
      log.info({}, 'The StatefulSet no longer includes this node; draining it');
    } else if (this.#needsReadmission && (await cluster.raft.catchUp(catchUpMs))) {
      if ((this.#status(cluster.nodeId) ?? 'active') !== 'active') {
        await cluster.admin.setMember(cluster.nodeId, 'active');
        log.info({}, 'The StatefulSet includes this node; readmitted it');
      }
      this.#needsReadmission = false;
    }
  }

  /** Running nodes decide for themselves, so that a leader with an older view never undoes their readmission. */
  async #removeStopped(spec: StatefulSetSpec): Promise<void> {
    const { cluster, log } = this.#deps;
    for (const { id, status } of cluster.members.committed()) {
      const isStopped = !isLiving(cluster.members.get(id)?.state ?? 'dead');
      if (!isStopped || !this.isRemoved(id, spec) || (status !== 'active' && status !== 'drained')) continue;
      const next = status === 'active' ? 'draining' : 'forgotten';
      await cluster.admin.setMember(id, next);
      log.info({ node: id, status: next }, 'Removing a stopped node that the StatefulSet no longer includes');
    }
  }
}
