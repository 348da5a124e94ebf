/** Release 0.10.0 proves the secret with a value that never changes, so whoever receives it can use it. */
import { createHmac } from 'node:crypto';
import { isSameMac, secretDiffers } from '../challenge.ts';
import { type ClusterIdentity, secretsOf } from '../identity.ts';

export const fixedProofHeader = 'torchring-secret';

export interface OlderMembers {
  /** Whether the cluster may have members that run 0.10.0. Their proof is accepted meanwhile. */
  arePossible(): boolean;
  /** Whether there is also a reason to expect them. Anyone can claim to be one, so their proof is sent only then. */
  areExpected(): boolean;
  /** A holder of the secret has given such a reason. */
  expect(): void;
  /** Whether the cluster will never have such members again. */
  areRuledOut(): boolean;
  /** A holder of the secret has said so. */
  ruleOut(): void;
}

const fixedProof = (secret: string, clusterName: string): string =>
  createHmac('sha256', `torchring:${secret}`).update(clusterName).digest('base64url');

/** Undefined if it must not be sent. Without a secret, there is nothing to give away. */
export function fixedProofToSend(
  identity: ClusterIdentity,
  older: OlderMembers | undefined,
): string | undefined {
  const secret = identity.previousSecret ?? identity.secret;
  return secret === '' || older?.areExpected() === true
    ? fixedProof(secret, identity.clusterName)
    : undefined;
}

/** Why a caller with this proof is refused; undefined if it is admitted. */
export function fixedProofRefusal(
  identity: ClusterIdentity,
  older: OlderMembers | undefined,
  proof: string,
): string | undefined {
  const secret = secretsOf(identity).find((one) => isSameMac(proof, fixedProof(one, identity.clusterName)));
  if (secret === undefined) return secretDiffers;
  if (secret !== '' && older?.arePossible() !== true)
    return 'the caller runs an older release than the cluster has been upgraded to. Start it on the release of the other nodes';
  older?.expect();
  return undefined;
}

/** Why a callee that knows no challenge got no proof. */
export const withheldText = (older: OlderMembers | undefined): string =>
  `it is no Torchring node, or runs release 0.10.0 or older. ${
    older?.arePossible() === true
      ? 'Check --cluster.join. To join a cluster of 0.10.0 nodes, upgrade one of them first, or start with --cluster.hold-version'
      : 'This cluster admits no such release'
  }`;
