/** The two ends of a gRPC stream of `ChannelService`, as pipes. */

import type {
  Client,
  ClientDuplexStream,
  Metadata,
  MethodDefinition,
  ServerDuplexStream,
} from '@grpc/grpc-js';
import { ChannelService } from '../../../../proto/gen/torchring/v1/channel_pb.ts';
import { ByteFormatError, ByteReader, ByteWriter, type CodedError } from '../../base/index.ts';
import { closedError, type Pipe, TransportPipe } from '../channel/pipe.ts';
import type { CallProof } from './call_proof.ts';
import { pathOf } from './grpc_service.ts';
import { toServiceError } from './status.ts';

export type ClientStream = ClientDuplexStream<Uint8Array, Uint8Array>;
export type ServerStream = ServerDuplexStream<Uint8Array, Uint8Array>;

/** On the cluster port, this header has the stream relayed to the worker that has the shard. */
export const shardHeader = 'torchring-shard';

/** Field 1, with a length. */
const framesTag = 0x0a;
const packetHeader = new ByteWriter();

/** `Packet` has one field. The generic codec would allocate several buffers for each. */
function encodePacket(frames: Uint8Array): Buffer {
  packetHeader.reset();
  packetHeader.u8(framesTag);
  packetHeader.varint(frames.length);
  return Buffer.concat([packetHeader.bytes.subarray(0, packetHeader.length), frames]);
}

function decodePacket(packet: Buffer): Uint8Array {
  const reader = new ByteReader(packet);
  if (reader.remaining === 0) return reader.bytes;
  if (reader.u8() !== framesTag) throw new ByteFormatError('the packet does not begin with its frames');
  return reader.block();
}

export const channelMethod: MethodDefinition<Uint8Array, Uint8Array> = {
  path: pathOf(ChannelService.method.open),
  requestStream: true,
  responseStream: true,
  requestSerialize: encodePacket,
  requestDeserialize: decodePacket,
  responseSerialize: encodePacket,
  responseDeserialize: decodePacket,
};

export function openStream(client: Client, metadata: Metadata, proof: CallProof): ClientStream {
  const { credentials } = proof;
  const stream = client.makeBidiStreamRequest(channelMethod.path, encodePacket, decodePacket, metadata, {
    credentials,
  });
  return stream.once('status', () => proof.cancel());
}

function streamPipe(stream: ClientStream | ServerStream, close: (error: CodedError) => void): TransportPipe {
  const send = (frames: Uint8Array): boolean => stream.write(frames);
  const pipe = new TransportPipe({ send, close });
  stream.on('data', (frames: Uint8Array) => pipe.received(frames));
  // A stream that fails emits its error first.
  stream.on('end', () => pipe.lost(closedError('the peer closed the stream')));
  return pipe;
}

export function clientPipe(
  stream: ClientStream,
  failureOf: (error: unknown) => CodedError,
  onEnd: () => void,
): Pipe {
  const pipe = streamPipe(stream, () => {
    stream.cancel();
    onEnd();
  });
  stream.on('error', (error: unknown) => pipe.lost(failureOf(error)));
  return pipe;
}

export function serverPipe(stream: ServerStream): Pipe {
  const pipe = streamPipe(stream, (error) => stream.cancelled || stream.emit('error', toServiceError(error)));
  stream.on('cancelled', () => pipe.lost(closedError('the peer closed the stream')));
  return pipe;
}
