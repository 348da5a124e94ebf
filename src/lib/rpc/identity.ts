/** Every call between nodes names its cluster, its sender and its protocol. `challenge.ts` proves the secret. */

const clusterHeader = 'torchring-cluster';
const protocolHeader = 'torchring-protocol';
export const clusterIdHeader = 'torchring-cluster-id';
export const fromHeader = 'torchring-from';

export interface ClusterIdentity {
  readonly clusterName: string;
  /** The shared secret; empty when the cluster has none. */
  readonly secret: string;
  /** Also in use while the secret changes. Empty if the cluster had none before. */
  readonly previousSecret?: string | undefined;
  readonly nodeId: string;
  /** The versions of the protocol that this node speaks, both included. */
  readonly protocolMin: number;
  readonly protocolMax: number;
}

/** Two nodes admit each other if they have one of these in common. */
export const secretsOf = ({
  secret,
  previousSecret,
}: Pick<ClusterIdentity, 'secret' | 'previousSecret'>): string[] =>
  previousSecret === undefined ? [secret] : [secret, previousSecret];

/** The headers that identify this node in every call. */
export function identityHeaders(
  identity: ClusterIdentity,
  clusterId: string,
): Readonly<Record<string, string>> {
  return {
    [clusterHeader]: encodeURIComponent(identity.clusterName),
    [protocolHeader]: `${identity.protocolMin}-${identity.protocolMax}`,
    [fromHeader]: identity.nodeId,
    [clusterIdHeader]: clusterId,
  };
}

/** Why a call is refused, worded for both sides' logs. Undefined if it is admitted. */
export function refusalOf(
  identity: ClusterIdentity,
  headerOf: (name: string) => string,
  proofRefusal: () => string | undefined,
): string | undefined {
  const name = headerOf(clusterHeader);
  const own = encodeURIComponent(identity.clusterName);
  if (name === '') return 'the caller names no cluster';
  if (name !== own) return `the caller belongs to cluster ${name}, the called node to cluster ${own}`;
  return proofRefusal() ?? protocolRefusal(identity, headerOf(protocolHeader));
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
