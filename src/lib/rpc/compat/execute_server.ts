/** The other end of ExecuteCalls: requests run concurrently, and each is answered when it is done. */
import { create, type Message } from '@bufbuild/protobuf';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import {
  type ExecuteChunk,
  ExecuteChunkSchema,
  type ExecuteRequest,
} from '../../../../proto/gen/torchring/v1/compat/store_execute_pb.ts';
import { CodedError, errorText } from '../../base/index.ts';
import { transportErrorCodes } from '../errors.ts';

type Call = ServerDuplexStream<Message, Message>;
type Execute = (request: ExecuteRequest, signal: AbortSignal) => AsyncIterable<ExecuteChunk>;

/** Serves a call until it ends. */
export function serveExecutions(call: Call, signal: AbortSignal, execute: Execute): void {
  const running = new Map<number, AbortController>();
  // Every request may wait for the stream to drain.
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
    void send(call, id, execute, request, abort.signal).finally(() => running.delete(id));
  });
  call.on('end', () => call.end());
}

/** Never rejects: an error is sent to the caller, unless it has cancelled. */
async function send(
  call: Call,
  id: number,
  execute: Execute,
  request: ExecuteRequest,
  signal: AbortSignal,
): Promise<void> {
  const write = async (chunk: ExecuteChunk): Promise<void> => {
    signal.throwIfAborted();
    chunk.id = id;
    if (!call.write(chunk)) await drained(call, signal);
  };
  try {
    // Holds one chunk back, so that the last one can be marked.
    let held: ExecuteChunk | undefined;
    for await (const chunk of execute(request, signal)) {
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

/** Resolves when the stream takes more; rejects when the request is cancelled. */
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
