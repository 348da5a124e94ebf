/**
 * Versions of the protocol between nodes. A node speaks all from `protocolMin` to `protocolMax`; two nodes can talk when their
 * ranges overlap. What an older node would misread, not merely ignore, makes a new version.
 */
import type { ClusterIdentity } from '../../lib/rpc/index.ts';
import { newestVersion, oldestVersion } from '../control/cluster_version.ts';

/** Includes releases that are too old, so that they reach `PeerAdmission`, whose refusal says how to upgrade. */
export const protocolMin: number = oldestVersion;
export const protocolMax: number = newestVersion;

/** The identity with which a node calls its peers. */
export function identityOf({
  nodeId,
  clusterName,
  secret,
  previousSecret,
}: Pick<ClusterIdentity, 'nodeId' | 'clusterName' | 'secret' | 'previousSecret'>): ClusterIdentity {
  return { nodeId, clusterName, secret, previousSecret, protocolMin, protocolMax };
}
