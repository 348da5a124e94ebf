/** The listener on the cluster port: the channel, and the unary calls of gossip, Raft and actors. */
import type { Message } from '@bufbuild/protobuf';
import type { handleUnaryCall, UntypedServiceImplementation } from '@grpc/grpc-js';
import { NodeService } from '../../../../proto/gen/torchring/v1/node_pb.ts';
import type { Clock, Logger } from '../../base/index.ts';
import { keepaliveOptions } from '../limits.ts';
import { type CallContext, type NodeHandlers, type UnaryName, unaryNames } from './grpc_service.ts';
import { RpcServer, type ServerOptions } from './server.ts';
import { toServiceError } from './status.ts';
import { serveCalls } from './streamed_calls.ts';

export class NodeServer extends RpcServer {
  constructor(
    { handlers, ...options }: Omit<ServerOptions, 'channel'> & { readonly handlers: NodeHandlers },
    deps: { clock: Clock; log: Logger },
  ) {
    super(
      {
        ...options,
        channel: handlers.channel.bind(handlers),
        calls: (pipe, caller) => serveCalls(pipe, handlers, caller, deps.clock),
        grpcOptions: keepaliveOptions,
      },
      deps,
    );
    const implementation: UntypedServiceImplementation = {};
    for (const name of unaryNames) implementation[name] = this.#unary(handlers, name);
    this.addService(NodeService, implementation);
  }

  #unary(handlers: NodeHandlers, name: UnaryName): handleUnaryCall<Message, Message> {
    // The table of paths and codecs guarantees that the request is this method's.
    const handler = handlers[name].bind(handlers) as unknown as (
      request: Message,
      context: CallContext,
    ) => Promise<Message>;
    return (call, callback) => {
      const context = this.admit(call, (error) => callback(error));
      if (context === undefined) return;
      handler(call.request, context).then(
        (response) => callback(null, response),
        (error: unknown) => callback(toServiceError(error)),
      );
    };
  }
}
