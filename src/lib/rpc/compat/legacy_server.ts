/** Serves the Store and Execute calls of release 0.2.0 by turning them into requests on the channel. */
import { create } from '@bufbuild/protobuf';
import {
  type Copies,
  type ExecuteChunk,
  ExecuteChunkSchema,
  type ExecuteRequest,
  StoreAnswerSchema,
  type StoreRequest,
  type WriteRequest,
  type WriteResponse,
  WriteResponseSchema,
} from '../../../../proto/gen/torchring/v1/compat/store_execute_pb.ts';
import { type Clock, errorText } from '../../base/index.ts';
import { ChannelClients } from '../channel/client.ts';
import { type ChannelRequest, requestKinds } from '../channel/messages.ts';
import { closedError } from '../channel/pipe.ts';
import { decodeOutcome, encodeShardBatch } from '../channel/write_codec.ts';
import { codedError } from '../errors.ts';
import type { ServerStream } from '../grpc/channel_pipes.ts';
import type { CallContext, NodeHandlers } from '../grpc/grpc_service.ts';
import { serveExecutions } from './execute_server.ts';
import { memoryPipes } from './memory_pipes.ts';
import { chunksOf } from './response_chunks.ts';
import { withSignsOfLife } from './signs_of_life.ts';

const storeDeadlineMs = 5_000;
/** Longer than any query runs; the worker takes the real deadline from the payload. */
const executeDeadlineMs = 3_600_000;
/** Any worker passes a request on to the right sibling. Several pipes spread that work. */
const pipesMax = 8;

type Request = (request: ChannelRequest, signal?: AbortSignal) => Promise<Uint8Array[]>;

/** Requests to this node, on pipes that close with the caller's stream. */
function requestsOf(caller: CallContext, accept: NodeHandlers['channel'], clock: Clock): Request {
  const clients = new ChannelClients(clock);
  caller.signal.addEventListener('abort', () => clients.close(closedError('the peer closed the stream')));
  return async (request, signal) => {
    const [shard] = request.shards;
    const key = shard === undefined ? 'the control thread' : `the worker of shard ${shard % pipesMax}`;
    const client = clients.get(key, () => {
      const [near, far] = memoryPipes();
      accept(far, { ...caller, shard });
      return near;
    });
    return client.request(request, signal);
  };
}

const failureOf = (error: unknown): { errorCode: string; error: string } => ({
  errorCode: codedError(error).code,
  error: errorText(error),
});

async function append(request: Request, { hasQuorum, ...write }: WriteRequest): Promise<WriteResponse> {
  try {
    const numbers = { epoch: Number(write.epoch), placedSince: Number(write.placedSince) };
    const payload = encodeShardBatch({ ...write, ...numbers });
    const [outcome = new Uint8Array()] = await request({
      ...{ kind: requestKinds.append, shards: [write.shard], payload },
      ...{ deadlineMs: storeDeadlineMs, isUrgent: true, hasQuorum },
    });
    return create(WriteResponseSchema, decodeOutcome(outcome));
  } catch (error) {
    return create(WriteResponseSchema, failureOf(error));
  }
}

function replicate(request: Request, { shards, frames, isAlone }: Copies): Promise<Uint8Array[]> {
  const kind = shards.length === 0 && isAlone ? requestKinds.noteUnlisted : requestKinds.replicate;
  const options = { deadlineMs: storeDeadlineMs, isUrgent: true, isProvisional: isAlone };
  return request({ kind, shards, payload: frames, ...options });
}

export function serveStore(
  stream: ServerStream,
  caller: CallContext,
  accept: NodeHandlers['channel'],
  clock: Clock,
): void {
  const request = requestsOf(caller, accept, clock);
  stream.on('data', async ({ id, writes, copies }: StoreRequest) => {
    const response = create(StoreAnswerSchema, { id });
    try {
      response.results = await Promise.all(writes.map((write) => append(request, write)));
      if (copies !== undefined) response.statuses = await replicate(request, copies);
    } catch (error) {
      Object.assign(response, failureOf(error));
    }
    if (!caller.signal.aborted) stream.write(response);
  });
  stream.on('end', () => stream.end());
}

export function serveExecute(
  stream: ServerStream,
  caller: CallContext,
  accept: NodeHandlers['channel'],
  clock: Clock,
): void {
  const request = requestsOf(caller, accept, clock);
  async function* execute(message: ExecuteRequest, signal: AbortSignal): AsyncGenerator<ExecuteChunk> {
    const { kind, shards, payload, traceparent } = message;
    const work = request({ kind, shards, payload, traceparent, deadlineMs: executeDeadlineMs }, signal);
    const signs = withSignsOfLife(work, message.signOfLifeMs, clock);
    let next = await signs.next();
    for (; next.done !== true; next = await signs.next())
      yield create(ExecuteChunkSchema, { isAtWork: true });
    for (const response of next.value) yield* chunksOf(response, message.pieceBytes);
  }
  serveExecutions(stream, caller.signal, execute);
}
