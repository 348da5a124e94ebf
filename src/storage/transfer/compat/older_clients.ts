/**
 * Serves clients before release 0.4.0, whose requests do not say how many shards they assume. For their reads, each shard of
 * the bootstrap stands for all shards that it has become, and the others are empty. A client that goes through the shards
 * therefore gets every sample once, whenever it learned their number.
 */

import { firstShardCount, type ShardTable, splitCount } from '../../../cluster/index.ts';
import { descendantsOf } from '../../../lib/model/index.ts';
import { halvesOf, joinRanges, joinUsage, type ShardAt } from '../halves.ts';
import {
  badRequest,
  type ClusterInfo,
  decodeMessage,
  encodeMessage,
  type Message,
  type Responses,
  type Selection,
  type ShardRequest,
} from '../protocol.ts';

/** Executes a request that names its number of shards. */
type Execute = (request: ShardRequest) => Promise<Uint8Array>;
type Read = Extract<ShardRequest, { type: 'read' }>;
type Cursor = ShardAt & Pick<Read, 'after'>;

/** Above any table version. */
const versionsPerSplit = 2 ** 40;
const unused = { series: 0, bytes: 0, matches: false, applies: false };

/** After a misplaced block, these clients adopt the number of shards only together with newer placement rules. */
export function placementForOlderClient(table: ShardTable): ClusterInfo['placement'] {
  if (table.splits === undefined) return table.placement;
  const { since = 0, jobs = [] } = table.placement ?? {};
  return { since: since + splitCount(table) * versionsPerSplit, jobs };
}

export async function respondToOlderClient(
  request: ShardRequest,
  table: ShardTable,
  execute: Execute,
): Promise<Uint8Array> {
  const shards = table.shards.length;
  if (request.type === 'write')
    return execute({ ...request, shards, placedSince: request.placedSince % versionsPerSplit });
  if (request.type === 'read') return read(request, table, execute);
  if (table.splits === undefined) return execute({ ...request, shards });
  const responses: unknown[] = [];
  // One at a time, because the halves share a worker's few transfer slots.
  for (const shard of request.shard < firstShardCount(table)
    ? descendantsOf(request.shard, table.splits)
    : []) {
    const half = { ...request, shard, shards };
    responses.push(
      decodeMessage(await execute(half.type === 'count' ? await withReplica(half, execute) : half)).header,
    );
  }
  return encodeMessage(joined(request, responses));
}

function joined(request: ShardRequest, responses: readonly unknown[]): object {
  if (request.type === 'usage') {
    const { retention = [], downsampling = [] } = request.rules;
    const none = {
      retention: [...retention.map(() => unused), unused],
      downsampling: downsampling.map(() => unused),
    };
    return (responses as Responses['usage'][]).reduce(joinUsage, none);
  }
  return request.type === 'ranges'
    ? { ranges: joinRanges((responses as Responses['ranges'][]).flatMap(({ ranges }) => ranges)) }
    : { samples: (responses as Responses['count'][]).reduce((sum, { samples }) => sum + samples, 0) };
}

/** Reads one half after the other. The client returns `next` unchanged, so that lists what is left to read. */
async function read(request: Read, table: ShardTable, execute: Execute): Promise<Uint8Array> {
  const { shard, after } = request;
  const shards = firstShardCount(table);
  if (shard >= shards) return encodeMessage({});
  const present = (cursor: Cursor): Cursor[] =>
    cursor.shards < table.shards.length
      ? halvesOf(cursor).flatMap((half) => present({ ...cursor, ...half }))
      : [cursor];
  // The labels of a series are an even number of strings.
  const cursors = after?.length === 1 ? parseCursors(after[0] as string) : [{ shard, shards, after }];
  const [first, ...rest] = cursors as [Cursor, ...Cursor[]];
  const [cursor, ...halves] = present(first) as [Cursor, ...Cursor[]];
  const half = { ...request, shard: cursor.shard, shards: cursor.shards, after: cursor.after };
  if (table.splits === undefined) return execute(half);
  const { header, body }: Message<Responses['read']> = decodeMessage(
    await execute(await withReplica(half, execute)),
  );
  const left = [
    ...(header.next === undefined ? [] : [{ ...cursor, after: header.next }]),
    ...halves,
    ...rest,
  ];
  return encodeMessage({ next: left.length === 0 ? undefined : [JSON.stringify(left)] }, body);
}

/** The other fields are checked with the request that a cursor leads to. */
function parseCursors(text: string): Cursor[] {
  try {
    const cursors = JSON.parse(text) as Cursor[];
    if (Array.isArray(cursors) && (cursors[0]?.shards ?? 0) >= 1) return cursors;
  } catch {
    // Reported below.
  }
  throw badRequest('invalid transfer request: "after" is not the "next" of a response');
}

/** The replica that the client names may have the longest history of another half only. */
async function withReplica<R extends Selection & ShardAt>(request: R, execute: Execute): Promise<R> {
  if (request.replica === undefined) return request;
  const { shard, shards } = request;
  const { header } = decodeMessage<Responses['ranges']>(await execute({ type: 'ranges', shard, shards }));
  return { ...request, replica: header.ranges[0]?.replica };
}
