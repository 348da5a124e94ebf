/**
 * Carries the unary calls over a stream of the channel, which costs a fraction of a gRPC call for each of them. The
 * first call to a peer is a plain one, and so are those after its stream has ended: only they show whether the address
 * refuses connections, and why a peer refuses this node.
 */
import { fromBinary, type Message, toBinary } from '@bufbuild/protobuf';
import { NodeService } from '../../../../proto/gen/torchring/v1/node_pb.ts';
import { type Clock, CodedError } from '../../base/index.ts';
import { ChannelClient } from '../channel/client.ts';
import type { Pipe } from '../channel/pipe.ts';
import { ChannelServer } from '../channel/server.ts';
import { type CallContext, type UnaryHandlers, type UnaryName, unaryNames } from './grpc_service.ts';

/** Marks a stream on the cluster port as one for these calls. */
export const callsHeader = 'torchring-calls';

/** The pause after a stream that the peer did not accept. */
const retryMs = 60_000;

/** Each request has the method's name as its kind, and passes the same checks as a plain call. */
export function serveCalls(pipe: Pipe, handlers: UnaryHandlers, caller: CallContext, clock: Clock): void {
  new ChannelServer(
    pipe,
    async ({ kind, payload }, { signal }) => {
      const name = unaryNames.find((one) => one === kind);
      if (name === undefined) throw new CodedError('bad_request', `unknown call ${JSON.stringify(kind)}`);
      const { input, output } = NodeService.method[name];
      // The method's own schema decodes the request.
      const response = await handlers[name](fromBinary(input, payload) as never, { ...caller, signal });
      return [toBinary(output, response)];
    },
    clock,
  );
}

/** The stream to one address. */
export class CallStream {
  readonly #address: string;
  readonly #clock: Clock;
  #client: ChannelClient | undefined;
  #isAccepted = false;
  #nextOpenMs = Number.NEGATIVE_INFINITY;

  constructor(address: string, clock: Clock) {
    this.#address = address;
    this.#clock = clock;
  }

  /** Call when a plain call has succeeded. `openPipe` calls `onAccepted` once the peer has taken the stream. */
  open(openPipe: (onAccepted: () => void) => Pipe): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#client !== undefined || nowMs < this.#nextOpenMs) return;
    this.#nextOpenMs = nowMs + retryMs;
    const pipe = openPipe(() => {
      this.#isAccepted = this.#client === client;
      this.#nextOpenMs = nowMs;
    });
    const onClose = (): void => {
      this.#client = undefined;
      this.#isAccepted = false;
    };
    const client: ChannelClient = new ChannelClient(pipe, {
      peer: this.#address,
      clock: this.#clock,
      onClose,
    });
    this.#client = client;
  }

  /** Undefined while there is no stream. */
  call(
    name: UnaryName,
    request: Message,
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<Message> | undefined {
    if (!this.#isAccepted) return undefined;
    const { input, output } = NodeService.method[name];
    const payload = toBinary(input, request as never);
    return this.#client
      ?.request({ kind: name, shards: [], payload, deadlineMs }, signal)
      .then(([response = new Uint8Array()]) => fromBinary(output, response));
  }
}
