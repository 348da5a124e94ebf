/** Reads the zone from the Kubernetes node, because a pod cannot get a node's labels through its environment. */

import {
  type DiscoveryDeps,
  KubernetesClient,
  type KubernetesObject,
  kubernetesAccess,
} from '../../collect/discovery/index.ts';
import { errorText } from '../../lib/base/index.ts';
import type { KubernetesFlags } from './settings.ts';

const deadlineMs = 10_000;

/** Never rejects: monitoring has to start while the API server is down. */
export async function nodeZone(
  flags: KubernetesFlags & { readonly nodeZone: string },
  deps: DiscoveryDeps,
): Promise<string> {
  if (flags.nodeZone !== '' || flags.kubernetesNodeName === '') return flags.nodeZone;
  const client = new KubernetesClient(kubernetesAccess(flags.kubernetesKubeconfig), deps);
  try {
    const path = `/api/v1/nodes/${encodeURIComponent(flags.kubernetesNodeName)}`;
    const node = await client.get<KubernetesObject>(path, AbortSignal.timeout(deadlineMs));
    return node.metadata.labels?.['topology.kubernetes.io/zone'] ?? '';
  } catch (error) {
    deps.log.warn(
      { node: flags.kubernetesNodeName, err: errorText(error) },
      'Failed to read the zone of the Kubernetes node; starting without a zone',
    );
    return '';
  } finally {
    await client.close();
  }
}
