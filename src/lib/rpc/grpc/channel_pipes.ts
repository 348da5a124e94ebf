/** The two ends of a gRPC stream of `ChannelService`, as pipes. */
import type { Message } from '@bufbuild/protobuf';
import type { Client, ClientDuplexStream, Metadata, ServerDuplexStream } from '@grpc/grpc-js';
import { ChannelService, type Packet } from '../../../../proto/gen/torchring/v1/channel_pb.ts';
import type { CodedError } from '../../base/index.ts';
import { closedError, type Pipe, TransportPipe } from '../channel/pipe.ts';
import { type GrpcMethod, grpcMethod } from './grpc_service.ts';
import { toServiceError } from './status.ts';

export type ClientStream = ClientDuplexStream<Message, Message>;
export type ServerStream = ServerDuplexStream<Message, Message>;

/** On the cluster port, this header has the stream relayed to the worker that has the shard. */
export const shardHeader = 'torchring-shard';

export const channelMethod: GrpcMethod = grpcMethod(ChannelService.method.open);

export const openStream = (client: Client, method: GrpcMethod, metadata: Metadata): ClientStream =>
  client.makeBidiStreamRequest(method.path, method.serializeRequest, method.deserializeResponse, metadata);

function streamPipe(stream: ClientStream | ServerStream, close: (error: CodedError) => void): TransportPipe {
  const send = (frames: Uint8Array): boolean =>
    stream.write({ $typeName: 'torchring.v1.Packet', frames } as Packet);
  const pipe = new TransportPipe({ send, close });
  stream.on('data', ({ frames }: Packet) => pipe.received(frames));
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
