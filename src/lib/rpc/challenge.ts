/**
 * Before each gRPC call, both nodes prove that they know the cluster secret, with HMAC-SHA-256 over each other's
 * nonce. The messages of an admitted stream cost nothing more. docs/design/membership.md has the reasons.
 */
import { createHmac, randomUUID, timingSafeEqual } from 'node:crypto';
import type { ChallengeRequest, ChallengeResponse } from '../../../proto/gen/torchring/v1/channel_pb.ts';
import type { Clock } from '../base/index.ts';
import { type ClusterIdentity, secretsOf } from './identity.ts';

/** Holds the challenge and its MAC, separated by a space. */
export const proofHeader = 'torchring-proof';
export const challengeValidMs = 60_000;
export const secretDiffers = 'the cluster secret differs';
const pendingMax = 10_000;

type Request = Pick<ChallengeRequest, 'nonce' | 'macs'>;
type Own = Pick<ChallengeResponse, 'address' | 'hasOlderMembers' | 'isUpgradeFinal'>;
type Response = Own & Pick<ChallengeResponse, 'challenge' | 'mac'>;

/** The step is part of the text, so that no MAC can be sent back as that of another step. */
const macOf = (secret: string, clusterName: string, step: string, ...fields: unknown[]): string =>
  createHmac('sha256', secret)
    .update(JSON.stringify([`torchring ${step}`, clusterName, ...fields]))
    .digest('base64url');

const responseMac = (
  secret: string,
  clusterName: string,
  nonce: string,
  response: Omit<Response, 'mac'>,
): string =>
  macOf(
    secret,
    clusterName,
    'response',
    nonce,
    response.challenge,
    response.address,
    response.hasOlderMembers,
    response.isUpgradeFinal,
  );

export function isSameMac(given: string, wanted: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(wanted)];
  return a.length === b.length && timingSafeEqual(a, b);
}

export function challengeRequest(identity: ClusterIdentity): Request {
  const nonce = randomUUID();
  return {
    nonce,
    macs: secretsOf(identity).map((secret) => macOf(secret, identity.clusterName, 'request', nonce)),
  };
}

/** The value of `proofHeader`, or undefined if the response is not from a node with the secret. */
export function proofFor(
  identity: ClusterIdentity,
  { nonce }: Request,
  response: Response,
): string | undefined {
  const { clusterName } = identity;
  const { challenge } = response;
  const secret = secretsOf(identity).find((one) =>
    isSameMac(response.mac, responseMac(one, clusterName, nonce, response)),
  );
  return secret === undefined ? undefined : `${challenge} ${macOf(secret, clusterName, 'call', challenge)}`;
}

/** The challenges of one listener. */
export class Challenges {
  readonly #identity: ClusterIdentity;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Oldest first. */
  readonly #pending = new Map<string, { readonly secret: string; readonly untilMs: number }>();

  constructor(identity: ClusterIdentity, clock: Pick<Clock, 'monotonicMs'>) {
    this.#identity = identity;
    this.#clock = clock;
  }

  /** Undefined if the caller has none of this node's secrets. */
  issue({ nonce, macs }: Request, own: Own): Response | undefined {
    const { clusterName } = this.#identity;
    const secret = secretsOf(this.#identity).find((one) => {
      const wanted = macOf(one, clusterName, 'request', nonce);
      return macs.slice(0, 2).some((mac) => isSameMac(mac, wanted));
    });
    if (secret === undefined) return undefined;
    const nowMs = this.#clock.monotonicMs();
    for (const [challenge, { untilMs }] of this.#pending) {
      if (untilMs >= nowMs && this.#pending.size < pendingMax) break;
      this.#pending.delete(challenge);
    }
    const response = { ...own, challenge: randomUUID() };
    this.#pending.set(response.challenge, { secret, untilMs: nowMs + challengeValidMs });
    return { ...response, mac: responseMac(secret, clusterName, nonce, response) };
  }

  /** Uses up the proof's challenge. Returns why the call is refused, or undefined. */
  redeem(proof: string): string | undefined {
    const [challenge = '', mac = ''] = proof.split(' ', 2);
    const pending = this.#pending.get(challenge);
    if (pending === undefined || pending.untilMs < this.#clock.monotonicMs())
      return 'the proof of the cluster secret has expired, was already used, or was made for another process';
    if (!isSameMac(mac, macOf(pending.secret, this.#identity.clusterName, 'call', challenge)))
      return secretDiffers;
    this.#pending.delete(challenge);
    return undefined;
  }
}
