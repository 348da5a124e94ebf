/** The caller's side of the challenge, as the credentials of one gRPC call. */
import { create } from '@bufbuild/protobuf';
import { CallCredentials, type Client, Metadata, status } from '@grpc/grpc-js';
import {
  ChallengeRequestSchema,
  type ChallengeResponse,
  ChannelService,
} from '../../../../proto/gen/torchring/v1/channel_pb.ts';
import { systemClock } from '../../base/index.ts';
import { challengeRequest, challengeValidMs, proofFor, proofHeader } from '../challenge.ts';
import {
  fixedProofHeader,
  fixedProofToSend,
  type OlderMembers,
  withheldText,
} from '../compat/fixed_proof.ts';
import type { ClusterIdentity } from '../identity.ts';
import { grpcMethod } from './grpc_service.ts';

const method = grpcMethod(ChannelService.method.challenge);

interface Call {
  readonly client: Client;
  readonly address: string;
  readonly metadata: Metadata;
  readonly identity: ClusterIdentity;
  readonly olderMembers?: OlderMembers | undefined;
  /** Called with whether the call carries the proof of release 0.10.0. */
  readonly onProof?: (isFixed: boolean) => void;
}

/** The library makes the code and the message the status of the call. */
const failure = (code: status, message: string): Error => Object.assign(new Error(message), { code });

export class CallProof {
  /** The library asks for them once it is connected, within the call's deadline. */
  readonly credentials: CallCredentials;
  /** Set if the call has failed because the node that responded advertises this other address. */
  advertised: string | undefined;
  readonly #call: Call;
  #challenge: { cancel(): void } | undefined;

  constructor(call: Call) {
    this.#call = call;
    this.credentials = CallCredentials.createFromMetadataGenerator((_, done) => {
      this.#headers().then((headers) => done(null, Metadata.fromHttp2Headers(headers)), done);
    });
  }

  /** Call when the gRPC call has ended. */
  cancel(): void {
    this.#challenge?.cancel();
  }

  async #headers(): Promise<Record<string, string>> {
    const { address, identity, olderMembers, onProof } = this.#call;
    const request = challengeRequest(identity);
    const response = await this.#ask(request);
    if (response === undefined) {
      const fixed = fixedProofToSend(identity, olderMembers);
      if (fixed === undefined) throw failure(status.UNAUTHENTICATED, withheldText(olderMembers));
      onProof?.(true);
      return { [fixedProofHeader]: fixed };
    }
    const proof = proofFor(identity, request, response);
    if (proof === undefined)
      throw failure(status.UNAUTHENTICATED, 'the called node does not know the cluster secret');
    if (response.hasOlderMembers) olderMembers?.expect();
    if (response.isUpgradeFinal) olderMembers?.ruleOut();
    if (response.address === '') throw failure(status.UNAVAILABLE, 'the node is starting');
    // Whoever has the called address may have fetched the response from a real node, and would use the proof there.
    if (response.address !== address) {
      this.advertised = response.address;
      throw failure(status.UNAVAILABLE, `the node that responded advertises ${response.address}`);
    }
    onProof?.(false);
    return { [proofHeader]: proof };
  }

  /** Resolves with undefined if the callee knows no challenge. */
  #ask(request: ReturnType<typeof challengeRequest>): Promise<ChallengeResponse | undefined> {
    const { client, metadata } = this.#call;
    return new Promise((resolve, reject) => {
      this.#challenge = client.makeUnaryRequest(
        method.path,
        method.serializeRequest,
        method.deserializeResponse,
        create(ChallengeRequestSchema, request),
        metadata,
        { deadline: systemClock.nowMs() + challengeValidMs },
        (error, response) => {
          this.#challenge = undefined;
          // The method's own codec made the response.
          if (error === null) resolve(response as ChallengeResponse);
          else if (error.code === status.UNIMPLEMENTED) resolve(undefined);
          else reject(failure(error.code, error.details));
        },
      );
    });
  }
}
