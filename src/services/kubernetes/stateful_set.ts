/** Watches the node's StatefulSet, runs `Scaling` on it, and delays the stop of a node that the cluster still needs. */

import {
  type DiscoveryDeps,
  kubernetesAccess,
  ownNamespace,
  type WatchedObjects,
  watchKubernetes,
} from '../../collect/discovery/index.ts';
import { type Clock, delay, type Logger, repeat, type Timer } from '../../lib/base/index.ts';
import { awaitedNodes, type RolloutCluster, Rollouts, type StatefulSet } from './rollout.ts';
import { Scaling, type ScalingCluster } from './scaling.ts';
import type { KubernetesFlags } from './settings.ts';

const stepMs = 1_000;
/** Without a leader a drain cannot progress, and a rollout may be the repair. The node's data then stays on its volume. */
const leaderlessMsMax = 60_000;

interface Context {
  readonly flags: KubernetesFlags;
  readonly discoveryDeps: DiscoveryDeps;
  readonly clock: Clock;
  readonly log: Logger;
}

export class StatefulSetFollower {
  readonly #context: Context;
  readonly #cluster: ScalingCluster & RolloutCluster;
  readonly #scaling: Scaling;
  readonly #stop = new AbortController();
  readonly #rollouts = new Rollouts();
  #watch: WatchedObjects<StatefulSet> | undefined;
  #timer: Timer | undefined;

  constructor(context: Context, cluster: ScalingCluster & RolloutCluster, restart: () => void) {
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
    this.#watch = watchKubernetes(access, resource, discoveryDeps, () => this.#observe(), this.#stop.signal);
    if (this.#stop.signal.aborted) return;
    this.#timer = repeat(this.#context.clock, stepMs, () => {
      this.#observe();
      return this.#scaling.step(this.#watch?.error === undefined ? this.#set?.spec : undefined);
    });
  }

  get #set(): StatefulSet | undefined {
    return this.#watch?.objects.values().next().value;
  }

  #observe(): void {
    this.#rollouts.observe(this.#set, this.#context.clock.monotonicMs());
  }

  /** What the node must wait for before it stops. */
  #obstacle(stopAtMs: number): string | undefined {
    if (this.#scaling.mustStay(this.#set?.spec)) return 'the drain to finish';
    const nodes = this.#rollouts.causedStop(stopAtMs) ? awaitedNodes(this.#cluster) : [];
    return nodes.length > 0 ? `${nodes.join(', ')} to be up and in sync` : undefined;
  }

  /** The pod's termination grace period is the deadline. */
  async untilStopIsSafe(): Promise<void> {
    const { clock, log } = this.#context;
    let logged: string | undefined;
    const stopAtMs = clock.monotonicMs();
    for (let ledAtMs = stopAtMs; ; await delay(clock, stepMs)) {
      const obstacle = this.#obstacle(stopAtMs);
      if (obstacle === undefined) return;
      if (obstacle !== logged) log.info({}, `Waiting for ${obstacle} before stopping`);
      logged = obstacle;
      if (this.#cluster.raft.leader() !== undefined) ledAtMs = clock.monotonicMs();
      else if (clock.monotonicMs() - ledAtMs > leaderlessMsMax)
        return log.warn(
          {},
          `No leader: stopping without waiting for ${obstacle}. The data stays on this node's volume until its pod runs again`,
        );
    }
  }

  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }
}
