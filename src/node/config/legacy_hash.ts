/**
 * Release 0.1.0 hashes the configuration differently. While such a member is up, nodes announce that hash instead of their
 * own: otherwise `cluster status` would exit with 3 throughout a rolling upgrade.
 */
import type { ClusterNode } from '../../cluster/index.ts';
import type { LoadedConfig } from './load_config.ts';

/** Returns a function that stops following the members. */
export function announceComparableHash(
  cluster: Pick<ClusterNode, 'nodeId' | 'members' | 'subscribe' | 'setConfigHash'>,
  config: () => Pick<LoadedConfig, 'hash' | 'legacyHash'>,
): () => void {
  const announce = (): void => {
    const up = cluster.members().filter(({ state }) => state === 'alive' || state === 'suspect');
    const isMixed = up.some(({ meta }) => meta.capabilities.length === 0);
    const hash = isMixed ? config().legacyHash : config().hash;
    if (up.some(({ meta }) => meta.id === cluster.nodeId && meta.configHash !== hash))
      cluster.setConfigHash(hash);
  };
  // Deferred, because announcing changes the member list that the other subscribers are being given.
  return cluster.subscribe({ onMembers: () => queueMicrotask(announce) });
}
