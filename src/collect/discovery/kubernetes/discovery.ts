/** `kubernetes_sd_configs`: publishes the groups of the watched namespaces, in batches. */
import { setMaxListeners } from 'node:events';
import { assert, type Clock, pause } from '../../../lib/base/index.ts';
import type { KubernetesSdConfig } from '../config/kubernetes.ts';
import { ProviderHealth } from '../health.ts';
import { Alarm, type DiscoveryDeps } from '../refresh.ts';
import type { Discovery, DiscoveryScope, TargetGroup } from '../target_group.ts';
import { ownNamespace } from './client.ts';
import { NamespaceGroups } from './namespace_groups.ts';

/** Building groups yields to gossip and Raft after this long. */
const sliceMs = 10;
const retryMs = 5_000;

/** Each update lists all groups, so large jobs batch for longer. Prometheus batches for 5 s. */
const batchMs = (groups: number): number => Math.min(4_000, 250 + groups / 2);

/** Jobs that use the same API server run on the same node, where they share watches. */
export function kubernetesScope({ apiServer, kubeconfigFile }: KubernetesSdConfig): DiscoveryScope {
  return { kind: 'cluster', affinity: `kubernetes ${apiServer} ${kubeconfigFile}` };
}

export function createKubernetesDiscovery(config: KubernetesSdConfig, deps: DiscoveryDeps): Discovery {
  const { role } = config;
  assert(role !== undefined, 'a validated configuration has a role');
  return {
    async start(publish, signal) {
      setMaxListeners(0, signal);
      const health = new ProviderHealth('kubernetes', deps);
      const changed = new Alarm(deps.clock, signal);
      let namespaces: NamespaceGroups[] | undefined;
      while (!signal.aborted) {
        try {
          namespaces ??= (await namespaceNames(config)).map(
            (name) => new NamespaceGroups({ ...config, role }, name, deps, () => changed.wake(), signal),
          );
          changed.reset();
          const groups = await collect(namespaces, deps.clock, signal);
          health.clear();
          if (groups !== undefined && !signal.aborted) {
            publish(groups);
            await pause(deps.clock, batchMs(groups.length), signal);
          }
          await changed.wait();
        } catch (error) {
          deps.metrics.providers.kubernetesFailures.inc();
          health.fail(error);
          await pause(deps.clock, retryMs, signal);
        }
      }
      health.clear();
    },
  };
}

/** An empty name stands for all namespaces. */
async function namespaceNames({ role, namespaces }: KubernetesSdConfig): Promise<string[]> {
  if (role === 'node') return [''];
  const names = new Set(namespaces.names);
  if (namespaces.ownNamespace) names.add(await ownNamespace());
  return names.size === 0 ? [''] : [...names];
}

/**
 * Returns undefined until the first lists are complete, because a partial result would drop targets after a failover.
 * A namespace that denies access does not hold back the others.
 */
async function collect(
  namespaces: readonly NamespaceGroups[],
  clock: Clock,
  signal: AbortSignal,
): Promise<TargetGroup[] | undefined> {
  const synced = namespaces.filter(({ isSynced }) => isSynced);
  if (synced.length === 0 || namespaces.some(({ isSynced, isForbidden }) => !isSynced && !isForbidden))
    return undefined;
  const groups: TargetGroup[] = [];
  let yieldAtMs = clock.monotonicMs() + sliceMs;
  for (const namespace of synced) {
    for (const group of namespace.groups()) {
      groups.push(group);
      if (clock.monotonicMs() < yieldAtMs) continue;
      await pause(clock, 0, signal);
      if (signal.aborted) return undefined;
      yieldAtMs = clock.monotonicMs() + sliceMs;
    }
  }
  return groups;
}
