/** Finds the peers of a node with `--kubernetes.pod` through the API server. A Service would omit the pods that are not ready. */
import {
  type DiscoveryDeps,
  kubernetesAccess,
  ownNamespace,
  type WatchedObjects,
  watchKubernetes,
} from '../../collect/discovery/index.ts';
import { type Clock, delay, type Logger } from '../../lib/base/index.ts';
import { bootstrapSize, type PodSummary, parsePodName, summarizePod } from './pods.ts';
import type { StatefulSet } from './rollout.ts';
import type { KubernetesFlags } from './settings.ts';

const startWaitMs = 10_000;
const pollMs = 50;

export interface KubernetesContext {
  readonly flags: KubernetesFlags;
  readonly discoveryDeps: DiscoveryDeps;
  readonly clock: Clock;
  readonly log: Logger;
}

export async function watchStatefulSet(
  { flags, discoveryDeps }: KubernetesContext,
  onChange: () => void,
  signal: AbortSignal,
): Promise<WatchedObjects<StatefulSet>> {
  const resource = {
    apiVersion: 'apps/v1',
    plural: 'statefulsets',
    namespace: await ownNamespace(),
    fieldSelector: `metadata.name=${flags.kubernetesStatefulSet}`,
  };
  const access = kubernetesAccess(flags.kubernetesKubeconfig);
  return watchKubernetes(access, resource, discoveryDeps, onChange, signal);
}

export class PodPeers {
  /** The number of nodes that bootstrap, as read at the start. 0 if it is unknown: the node then only joins a cluster. */
  expect = 0;
  readonly #context: KubernetesContext;
  readonly #stop = new AbortController();
  #sets: WatchedObjects<StatefulSet> | undefined;
  #pods: WatchedObjects<PodSummary> | undefined;

  constructor(context: KubernetesContext) {
    this.#context = context;
  }

  /** Does not wait long for the API server: monitoring has to start while it is down. */
  async start(): Promise<void> {
    const { flags, discoveryDeps, clock, log } = this.#context;
    const { signal } = this.#stop;
    const resource = {
      apiVersion: 'v1',
      plural: 'pods',
      namespace: await ownNamespace(),
      labelSelector: 'statefulset.kubernetes.io/pod-name',
      compact: summarizePod,
    };
    const access = kubernetesAccess(flags.kubernetesKubeconfig);
    this.#pods = watchKubernetes(access, resource, discoveryDeps, () => undefined, signal);
    this.#sets = await watchStatefulSet(this.#context, () => undefined, signal);
    const endMs = clock.monotonicMs() + startWaitMs;
    while (this.#size() === undefined && clock.monotonicMs() < endMs) await delay(clock, pollMs);
    const size = this.#size();
    this.expect = size ?? 0;
    if (this.#sets.objects.values().next().value?.spec.podManagementPolicy === 'OrderedReady')
      log.warn(
        { statefulSet: flags.kubernetesStatefulSet },
        'Set podManagementPolicy to Parallel: OrderedReady starts one pod at a time, but a node is ready only with a quorum',
      );
    if (size !== undefined) return log.info({ nodes: size }, 'Read the pods of the StatefulSet');
    log.warn(
      { statefulSet: flags.kubernetesStatefulSet, err: this.#sets.error ?? this.#pods.error ?? 'not found' },
      'Failed to read the StatefulSet and its pods; until that succeeds, this node can join a cluster but not bootstrap one',
    );
  }

  /** Whether `expect` is out of date. */
  get hasChanged(): boolean {
    return (this.#size() ?? this.expect) !== this.expect;
  }

  /** The IP addresses of the other nodes, ready or not. Those that are scaled away count too, because they may still drain. */
  addresses(): string[] {
    const self = this.#context.flags.kubernetesPod;
    return this.#ownPods().flatMap(({ metadata, isNode, ip }) =>
      isNode && ip && metadata.name !== self ? [ip] : [],
    );
  }

  stop(): void {
    this.#stop.abort();
  }

  #ownPods(): PodSummary[] {
    const { kubernetesStatefulSet } = this.#context.flags;
    return [...(this.#pods?.objects.values() ?? [])].filter(
      ({ metadata }) => parsePodName(metadata.name)?.statefulSet === kubernetesStatefulSet,
    );
  }

  #size(): number | undefined {
    const set = this.#sets?.objects.values().next().value;
    if (set === undefined || this.#pods?.isSynced !== true) return undefined;
    return bootstrapSize(this.#context.flags.kubernetesPod, set.spec, this.#ownPods());
  }
}
