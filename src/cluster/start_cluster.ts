/**
 * Entry point of the cluster module. gRPC, Raft and gossip are loaded only when a node starts, so that shard workers,
 * which need only the shard table, do not carry them in their heaps.
 */
import type { ClusterNode } from './cluster_node.ts';
import type { ClusterDeps } from './deps.ts';
import type { ClusterOptions } from './options.ts';

/**
 * Starts the listener and joins the cluster. Rejects when an option, the disk or the address is unusable, or when
 * `deps.ready` rejects.
 */
export async function startCluster(options: ClusterOptions, deps: ClusterDeps): Promise<ClusterNode> {
  const listener = await import('./cluster_node.ts');
  return listener.startCluster(options, deps);
}
