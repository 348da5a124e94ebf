/**
 * Cluster authentication: every call between nodes names its cluster and proves knowledge of the shared secret. The
 * proof is HMAC-SHA-256 of the name under the secret, compared in constant time. It is a bearer token, so a network
 * that others can read also needs TLS.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';

const clusterHeader = 'torchring-cluster';
const secretHeader = 'torchring-secret';
const protocolHeader = 'torchring-protocol';
export const clusterIdHeader = 'torchring-cluster-id';
export const fromHeader = 'torchring-from';

export interface ClusterIdentity {
  readonly clusterName: string;
  /** The shared secret; empty when the cluster has none. */
  readonly secret: string;
  readonly nodeId: string;
  /** The versions of the protocol that this node speaks, both included. */
  readonly protocolMin: number;
  readonly protocolMax: number;
}

/** The token that proves knowledge of the secret for this cluster's name. */
export function secretProof(identity: ClusterIdentity): string {
  return createHmac('sha256', `torchring:${identity.secret}`)
    .update(identity.clusterName)
    .digest('base64url');
}

/** The headers that identify this node in every call. */
export function identityHeaders(
  identity: ClusterIdentity,
  clusterId: string,
): Readonly<Record<string, string>> {
  return {
    [clusterHeader]: encodeURIComponent(identity.clusterName),
    [secretHeader]: secretProof(identity),
    [protocolHeader]: `${identity.protocolMin}-${identity.protocolMax}`,
    [fromHeader]: identity.nodeId,
    [clusterIdHeader]: clusterId,
  };
}

/** Why a call is refused, worded for both sides' logs. Undefined if it is admitted. */
export function refusalOf(
  identity: ClusterIdentity,
  proof: string,
  headerOf: (name: string) => string,
): string | undefined {
  const name = headerOf(clusterHeader);
  const own = encodeURIComponent(identity.clusterName);
  if (name === '') return 'the caller names no cluster';
  if (name !== own) return `the caller belongs to cluster ${name}, the called node to cluster ${own}`;
  const given = Buffer.from(headerOf(secretHeader));
  const wanted = Buffer.from(proof);
  if (given.length !== wanted.length || !timingSafeEqual(given, wanted)) return 'the cluster secret differs';
  return protocolRefusal(identity, headerOf(protocolHeader));
}

function protocolRefusal({ protocolMin, protocolMax }: ClusterIdentity, range: string): string | undefined {
  const [, min, max] = /^(\d{1,9})-(\d{1,9})$/.exec(range) ?? [];
  if (min === undefined || max === undefined) return 'the caller names no protocol version';
  if (Number(min) <= protocolMax && Number(max) >= protocolMin) return undefined;
  const own = `${protocolMin} to ${protocolMax}`;
  return `no common protocol version: the caller speaks ${min} to ${max}, the called node ${own}`;
}

/** Why two nodes must not talk; undefined when their cluster IDs are equal or one of them has none yet. */
export function clusterIdMismatch(own: string, callers: string): string | undefined {
  if (own === '' || callers === '' || own === callers) return undefined;
  return `cluster ID mismatch (${callers} and ${own}): the nodes were bootstrapped separately, and only a node with an empty data directory can join`;
}
