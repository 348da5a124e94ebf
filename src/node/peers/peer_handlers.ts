/** What this node does for its peers: appends to its shards, executes parts of queries, reports, takes alerts. */
import { create } from '@bufbuild/protobuf';
import {
  type Copies,
  type ExecuteChunk,
  ExecuteChunkSchema,
  type ExecuteRequest,
  StoreAnswerSchema,
  type WriteRequest,
  type WriteResponse,
  WriteResponseSchema,
} from '../../../proto/gen/torchring/v1/node_pb.ts';
import type { LocalWorkers } from '../../actors/index.ts';
import { type Clock, CodedError, errorText } from '../../base/index.ts';
import type { ClusterNode, UpperHandlers } from '../../cluster/index.ts';
import { hasStored } from '../../replication/index.ts';
import { chunksOf, packed, withSignsOfLife } from '../../rpc/index.ts';
import { type Tracer, traced } from '../../tracing/index.ts';
import { transferKind } from '../../transfer/index.ts';
import { type Admin, adminKind } from '../backends/admin.ts';
import { type Reports, reportPrefix } from '../backends/reports.ts';
import { writeResponse } from './peer_calls.ts';

/** What a peer's append may take. */
const appendDeadlineMs = 5_000;
/** Longer than any query runs; the worker takes the real deadline from the payload. */
const executeDeadlineMs = 3_600_000;

interface Parts {
  readonly cluster: Pick<ClusterNode, 'noteShared' | 'isProvisional'>;
  readonly workers: LocalWorkers;
  readonly reports: Pick<Reports, 'local'>;
  readonly admin: Pick<Admin, 'local' | 'transfer'>;
  readonly clock: Clock;
  readonly tracer: Tracer;
}

async function* execute(
  request: ExecuteRequest,
  { workers, reports, admin, clock, tracer }: Parts,
  signal: AbortSignal,
): AsyncGenerator<ExecuteChunk> {
  const { kind, shards, payload, signOfLifeMs, traceparent, pieceBytes, wantsZstd } = request;
  if (kind === adminKind) {
    await admin.local(payload);
    return;
  }
  const work = (): Promise<readonly Uint8Array[]> => {
    if (kind === transferKind) return admin.transfer(payload).then((response) => [response]);
    if (kind.startsWith(reportPrefix)) return reports.local(kind.slice(reportPrefix.length), payload);
    return traced(
      tracer.beginPart('execute', 'server', traceparent, {
        'torchring.part': kind,
        'torchring.shards': shards.length,
      }),
      () => workers.executeForPeer({ kind, shards, payload, deadlineMs: executeDeadlineMs, signal }),
    );
  };
  const sent = work().then((responses) => Promise.all(responses.map((result) => packed(result, wantsZstd))));
  const signs = withSignsOfLife(sent, signOfLifeMs, clock);
  let next = await signs.next();
  for (; next.done !== true; next = await signs.next()) yield create(ExecuteChunkSchema, { isAtWork: true });
  for (const result of next.value) yield* chunksOf(result, pieceBytes);
}

/** Never rejects: what went wrong is in the result. */
async function appendOne(request: WriteRequest, { cluster, workers }: Parts): Promise<WriteResponse> {
  const { shard, epoch, bypassOutOfOrder, batch, placedSince, isPromised, hasQuorum } = request;
  const write = {
    shard,
    bypassOutOfOrder,
    batch,
    isPromised,
    epoch: Number(epoch),
    placedSince: Number(placedSince),
  };
  const assertOwner = (): void => {
    if (!hasQuorum || !cluster.isProvisional) return;
    throw new CodedError('unavailable', 'the node has no quorum and may no longer own the shard');
  };
  try {
    assertOwner();
    const outcome = await workers.append(write, appendDeadlineMs);
    // The quorum may have been lost while it waited for replicas.
    assertOwner();
    return writeResponse(outcome);
  } catch (error) {
    const errorCode = error instanceof CodedError ? error.code : 'internal';
    return create(WriteResponseSchema, { errorCode, error: errorText(error) });
  }
}

async function takeCopies(copies: Copies, { cluster, workers }: Parts): Promise<Uint8Array[]> {
  const { shards, frames, isAlone } = copies;
  const statuses = await workers.copy(shards, frames);
  // A request without shards needs nothing more.
  if (isAlone && (shards.length === 0 || statuses.some(hasStored))) await cluster.noteShared();
  return statuses;
}

export function peerHandlers(parts: Parts): Required<Pick<UpperHandlers, 'store' | 'execute'>> {
  return {
    async store({ writes, copies }) {
      return create(StoreAnswerSchema, {
        results: await Promise.all(writes.map((write) => appendOne(write, parts))),
        statuses: copies === undefined ? [] : await takeCopies(copies, parts),
      });
    },
    execute: (request, { signal }) => execute(request, parts, signal),
  };
}
