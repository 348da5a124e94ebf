/** Watches the node's StatefulSet, runs `Scaling` on it, and delays the stop of a node that is scaled away. */

import type { ClusterParts } from '../../cluster/index.ts';
import {
  type DiscoveryDeps,
  type KubernetesObject,
  kubernetesAccess,
  ownNamespace,
  type WatchedObjects,
  watchKubernetes,
} from '../../collect/discovery/index.ts';
import { type Clock, delay, type Logger, repeat, type Timer } from '../../lib/base/index.ts';
import { Scaling, type StatefulSetSpec } from './scaling.ts';
import type { KubernetesFlags } from './settings.ts';

const stepMs = 1_000;
/** A drain cannot progress without a leader. The node's data then stays on its volume. */
const leaderlessMsMax = 60_000;

interface Context {
  readonly flags: KubernetesFlags;
  readonly discoveryDeps: DiscoveryDeps;
  readonly clock: Clock;
  readonly log: Logger;
}

export class StatefulSetFollower {
  readonly #context: Context;
  readonly #cluster: ClusterParts<'admin' | 'members' | 'nodeId' | 'raft'>;
  readonly #scaling: Scaling;
  readonly #stop = new AbortController();
  #watch: WatchedObjects<KubernetesObject & { readonly spec: StatefulSetSpec }> | undefined;
  #timer: Timer | undefined;

  constructor(
    context: Context,
    cluster: ClusterParts<'admin' | 'members' | 'nodeId' | 'raft'>,
    restart: () => void,
  ) {
    this.#context = context;
    this.#cluster = cluster;
    this.#scaling = new Scaling({
      name: context.flags.kubernetesStatefulSet,
      cluster,
      log: context.log,
      restart,
    });
  }

  async start(): Promise<void> {
    const { flags, discoveryDeps } = this.#context;
    const resource = {
      apiVersion: 'apps/v1',
      plural: 'statefulsets',
      namespace: await ownNamespace(),
      fieldSelector: `metadata.name=${flags.kubernetesStatefulSet}`,
    };
    const access = kubernetesAccess(flags.kubernetesKubeconfig);
    this.#watch = watchKubernetes(access, resource, discoveryDeps, () => undefined, this.#stop.signal);
    if (this.#stop.signal.aborted) return;
    this.#timer = repeat(this.#context.clock, stepMs, () =>
      this.#scaling.step(this.#watch?.error === undefined ? this.#spec : undefined),
    );
  }

  get #spec(): StatefulSetSpec | undefined {
    return this.#watch?.objects.values().next().value?.spec;
  }

  /** The pod's termination grace period is the deadline. */
  async untilDrained(): Promise<void> {
    const { clock, log } = this.#context;
    if (!this.#scaling.mustStay(this.#spec)) return;
    log.info({}, 'Waiting for the drain to finish before stopping');
    for (let ledAtMs = clock.monotonicMs(); this.#scaling.mustStay(this.#spec); await delay(clock, stepMs)) {
      if (this.#cluster.raft.leader() !== undefined) ledAtMs = clock.monotonicMs();
      else if (clock.monotonicMs() - ledAtMs > leaderlessMsMax)
        return log.warn(
          {},
          'No leader: stopping without a drain. Scale up again to restore the data of this node',
        );
    }
  }

  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }
}
