/** The other end of ExecuteCalls: everything that a caller asks for is done side by side, and told as it is done. */
import { create, type Message } from '@bufbuild/protobuf';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import {
  type ExecuteChunk,
  ExecuteChunkSchema,
  type ExecuteRequest,
} from '../../../proto/gen/torchring/v1/node_pb.ts';
import { CodedError, errorText } from '../../base/index.ts';
import { transportErrorCodes } from '../errors.ts';
import type { CallContext, NodeHandlers } from './grpc_service.ts';

type Call = ServerDuplexStream<Message, Message>;

/** Serves a call until it ends. */
export function serveExecutions(
  call: Call,
  { signal, ...caller }: CallContext,
  handlers: NodeHandlers,
): void {
  const running = new Map<number, AbortController>();
  // As many may wait for room as there are requests.
  call.setMaxListeners(0);
  signal.addEventListener('abort', () => {
    for (const abort of running.values()) abort.abort(signal.reason);
  });
  call.on('data', (message: Message) => {
    const request = message as ExecuteRequest;
    const { id } = request;
    if (request.isOver) {
      running.get(id)?.abort(new Error('the caller closed the stream'));
      return;
    }
    const abort = new AbortController();
    running.set(id, abort);
    const context = { ...caller, signal: abort.signal };
    void send(call, id, handlers, request, context).finally(() => running.delete(id));
  });
  call.on('end', () => call.end());
}

/** Never rejects: what went wrong is told, where somebody still wants to hear it. */
async function send(
  call: Call,
  id: number,
  handlers: NodeHandlers,
  request: ExecuteRequest,
  context: CallContext,
): Promise<void> {
  const { signal } = context;
  const write = async (chunk: ExecuteChunk): Promise<void> => {
    signal.throwIfAborted();
    chunk.id = id;
    if (!call.write(chunk)) await drained(call, signal);
  };
  try {
    // One behind, so that the last one can say that it is.
    let held: ExecuteChunk | undefined;
    for await (const chunk of handlers.execute(request, context)) {
      if (held !== undefined) await write(held);
      held = undefined;
      if (chunk.isAtWork) await write(chunk);
      else held = chunk;
    }
    const last = held ?? create(ExecuteChunkSchema, { isAtWork: true });
    last.isLast = true;
    await write(last);
  } catch (error) {
    if (signal.aborted) return;
    const errorCode = error instanceof CodedError ? error.code : transportErrorCodes.failed;
    call.write(create(ExecuteChunkSchema, { id, isLast: true, errorCode, error: errorText(error) }));
  }
}

/** Resolves when the stream takes more; rejects when nobody wants it any more. */
function drained(call: Call, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      call.off('drain', onDrain);
      reject(signal.reason);
    };
    const onDrain = (): void => {
      signal.removeEventListener('abort', onAbort);
      resolve();
    };
    call.once('drain', onDrain);
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
  });
}
