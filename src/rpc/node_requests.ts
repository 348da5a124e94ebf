/** Has another node execute something and gathers its answers. */

import type { ExecuteRequest } from '../../proto/gen/torchring/v1/node_pb.ts';
import type { Clock } from '../base/index.ts';
import type { CallOptions } from './grpc/client.ts';
import type { LinkSpeed } from './link_speed.ts';
import type { PeerClient } from './peer_client.ts';
import { pieceBytes, Responses } from './response_chunks.ts';
import { SilenceWatch, signOfLifeMs } from './signs_of_life.ts';

interface AskOptions extends CallOptions {
  /** Of the way from that node, where it is measured. */
  readonly speed?: LinkSpeed;
}

/** Rejects with TransportError, or CodedError `bad_answer`. */
export async function requestFromNode(
  client: Pick<PeerClient, 'execute'>,
  request: ExecuteRequest,
  options: AskOptions,
): Promise<Uint8Array<ArrayBuffer>[]> {
  const responses = new Responses(options.speed);
  request.pieceBytes = pieceBytes;
  request.wantsZstd = options.speed?.isSlow === true;
  await client.execute(request, (chunk) => responses.take(chunk), options);
  return responses.whole();
}

/** The same for who has others to ask: rejects with `peer_silent`, too, when the node hangs. */
export function requestUnlessSilent(
  client: Pick<PeerClient, 'execute'>,
  request: ExecuteRequest,
  options: AskOptions,
  clock: Clock,
): Promise<Uint8Array<ArrayBuffer>[]> {
  request.signOfLifeMs = signOfLifeMs;
  const execute: PeerClient['execute'] = async (asked, take, { deadlineMs, signal }) => {
    const silence = new SilenceWatch(clock, signal);
    const hear: typeof take = (chunk) => {
      silence.heard();
      take(chunk);
    };
    try {
      await client.execute(asked, hear, { deadlineMs, signal: silence.signal });
    } catch (error) {
      // The call was ended for it, and says no more than that.
      throw silence.signal.aborted && signal?.aborted !== true ? silence.signal.reason : error;
    } finally {
      silence.stop();
    }
  };
  return requestFromNode({ execute }, request, options);
}
