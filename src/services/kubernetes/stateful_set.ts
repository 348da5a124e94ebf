/** Watches the node's StatefulSet, runs `Scaling` on it, and delays the stop of a node that the cluster still needs. */

import type { WatchedObjects } from '../../collect/discovery/index.ts';
import { delay, repeat, type Timer } from '../../lib/base/index.ts';
import { type KubernetesContext, type PodPeers, watchStatefulSet } from './pod_peers.ts';
import { runsNode } from './pods.ts';
import { awaitedNodes, earlierToStop, type RolloutCluster, Rollouts, type StatefulSet } from './rollout.ts';
import { Scaling, type ScalingCluster } from './scaling.ts';

const stepMs = 1_000;
/** Without a leader a drain cannot progress, and a rollout may be the repair. The node's data then stays on its volume. */
const leaderlessMsMax = 60_000;

export class StatefulSetFollower {
  readonly #context: KubernetesContext;
  readonly #cluster: ScalingCluster & RolloutCluster;
  readonly #scaling: Scaling;
  readonly #stop = new AbortController();
  readonly #rollouts = new Rollouts();
  #watch: WatchedObjects<StatefulSet> | undefined;
  #timer: Timer | undefined;
  #wasGoingBack = false;

  constructor(
    context: KubernetesContext,
    cluster: ScalingCluster & RolloutCluster,
    restart: () => void,
    peers?: PodPeers,
  ) {
    this.#context = context;
    this.#cluster = cluster;
    this.#scaling = new Scaling({
      name: context.flags.kubernetesStatefulSet,
      cluster,
      log: context.log,
      restart,
      isSizeStale: () => peers?.hasChanged === true,
    });
  }

  async start(): Promise<void> {
    this.#watch = await watchStatefulSet(this.#context, () => this.#observe(), this.#stop.signal);
    if (this.#stop.signal.aborted) return;
    this.#timer = repeat(this.#context.clock, stepMs, () => {
      this.#observe();
      const applies = this.#watch?.error === undefined && !this.#isGoingBack;
      return this.#scaling.step(applies ? this.#set?.spec : undefined);
    });
  }

  get #set(): StatefulSet | undefined {
    return this.#watch?.objects.values().next().value;
  }

  /** Whether the StatefulSet is replacing all nodes with Prometheus. Nothing drains then, because no node would be left to drain to. */
  get #isGoingBack(): boolean {
    const template = this.#set?.spec.template;
    return this.#context.flags.kubernetesPod !== '' && template !== undefined && !runsNode(template.spec);
  }

  #observe(): void {
    if (this.#isGoingBack && !this.#wasGoingBack)
      this.#context.log.info({}, 'The StatefulSet runs Prometheus again; no node drains');
    this.#wasGoingBack = this.#isGoingBack;
    this.#rollouts.observe(this.#set, this.#context.clock.monotonicMs());
  }

  /** What the node must wait for before it stops. */
  #obstacle(stopAtMs: number): string | undefined {
    if (this.#isGoingBack) {
      const earlier = earlierToStop(this.#cluster, (id) => this.#scaling.isRemoved(id, this.#set?.spec));
      return earlier.length > 0 ? `${earlier.join(', ')} to stop` : undefined;
    }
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
