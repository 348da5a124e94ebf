/**
 * The messages of bulk transfer. The client, the node that it calls and the worker that has the shard all use one
 * envelope: a version byte, a JSON header and a binary body, which is a portable block or empty.
 */

import type { ShardTable } from '../../cluster/index.ts';
import { ByteReader, ByteWriter, CodedError, errorText } from '../../lib/base/index.ts';
import type { HistoryRules, KnownGap } from '../../lib/model/index.ts';
import type { Usage } from '../tsdb/index.ts';
import type { BackedUpState, StateItem, StateKeeper } from './cluster_state.ts';

/** The request kind that distinguishes these messages from other requests between nodes. */
export const transferKind = 'transfer';
/** Below the limit of a message between nodes. */
export const blockBytesMax: number = 48 << 20;
/** How long a node works on one request. */
export const requestDeadlineMs = 120_000;

const protocolVersion = 1;

/** Requests and `ClusterInfo` carry these fields, without which the previous release assumes a much older peer. */
export const abilities = { knowsSplits: true, listsGaps: true, format: '0.6' } as const;

export interface ClusterInfo {
  readonly clusterId: string;
  readonly shards: number;
  readonly placement?: ShardTable['placement'];
  /** The longest time for which the called node keeps any series; 0: no limit. */
  readonly retentionMs: number;
  /** For series that match no entry of the policy. */
  readonly nodeRetentionMs: number;
  readonly retentionBytes: number;
  /** The ages at which samples are deleted or downsampled. */
  readonly ruleAgesMs: readonly number[];
  /** The share of the shards that the fullest node stores. */
  readonly bytesShare: number;
  readonly nowMs: number;
}

export interface TimeRange {
  readonly fromMs: number;
  /** Inclusive. */
  readonly toMs: number;
}

export interface Selection extends TimeRange {
  readonly shard: number;
  /** Series that match any of them; all series if there is none. */
  readonly selectors?: readonly string[] | undefined;
  /** The node to read from as long as it is in sync. Default: the owner. */
  readonly replica?: string | undefined;
}

export interface StoredRange extends TimeRange {
  /** Stays the same only while the samples do. Absent while the range is in the head or has a pending deletion. */
  readonly fingerprint?: string | undefined;
  readonly replica: string;
}

/** `shards` is the number of shards that the client assumes. */
export type ShardRequest = { readonly shards: number } & ShardOperation;

/** The response to any request for a shard when the cluster has been split since. */
export interface SplitResponse {
  readonly splitInto: number;
}

type ShardOperation =
  /** Ranges outside `fromMs` and `toMs` may be left out. */
  | ({ readonly type: 'ranges'; readonly shard: number } & Partial<TimeRange>)
  | ({ readonly type: 'count' } & Selection)
  /** What the rules would remove from the shard, or downsample. */
  | {
      readonly type: 'usage';
      readonly shard: number;
      readonly rules: HistoryRules;
      readonly nodeRetentionMs: number;
    }
  /** `after`: the `next` of the previous response. */
  | ({
      readonly type: 'read';
      readonly after?: readonly string[] | undefined;
    } & Selection)
  | {
      readonly type: 'write';
      readonly shard: number;
      /** `check` stores nothing, `ifMissing` stores the block if the replica lacks a sample of it. */
      readonly mode: 'check' | 'ifMissing' | 'always';
      /** The version of the placement rules that the client knows. */
      readonly placedSince: number;
    };

/** The called node responds to these itself. */
export type ClusterRequest =
  | { readonly type: 'info' }
  | { readonly type: 'state' }
  | { readonly type: 'backupSucceeded' | 'backupsEnded' }
  | { readonly type: 'restoreState'; readonly item: StateItem };

export type Request = ShardRequest | ClusterRequest;

export const isForCluster = (request: Request): request is ClusterRequest =>
  ['info', 'state', 'restoreState', 'backupSucceeded', 'backupsEnded'].includes(request.type);

export interface BlockCounts {
  /** Samples that the replica did not have. */
  added: number;
  /** Includes those that downsampled data summarizes. */
  present: number;
  /** The replica has another value for the timestamp, which stays. */
  conflicting: number;
  /** Older than their retention, or than 1970. */
  expired: number;
}

/** The effect of one policy entry on a shard. */
export interface EntryUsage extends Usage {
  /** Its selector matches a stored series of any age. */
  readonly matches: boolean;
  /** For at least one of those series, no earlier entry takes precedence. */
  readonly applies: boolean;
}

/** The field is absent if there is none. */
export interface Doubts {
  readonly doubts?: readonly KnownGap[];
}

export interface Responses {
  readonly info: ClusterInfo;
  readonly state: BackedUpState;
  readonly backupSucceeded: object;
  readonly backupsEnded: object;
  readonly restoreState: Awaited<ReturnType<StateKeeper['restore']>>;
  /** `heldSinceMs`: samples of redundant senders from then on are not stored yet. */
  readonly ranges: Doubts & { readonly ranges: readonly StoredRange[]; readonly heldSinceMs?: number };
  /** `isTooLong`, also of a write: nothing was done, and the request has to be repeated day by day. */
  readonly count: { readonly samples: number; readonly isTooLong?: boolean };
  /** For each entry. `retention` ends with the series that match none. */
  readonly usage: { readonly retention: readonly EntryUsage[]; readonly downsampling: readonly EntryUsage[] };
  /** `next` is absent in the last response. */
  readonly read: Doubts & { readonly next?: readonly string[] | undefined };
  /** `isMisplaced`: a series belongs to another shard, and nothing was stored. */
  readonly write: Omit<BlockCounts, 'expired'> & {
    readonly expired?: number;
    readonly isMisplaced?: boolean;
    readonly isTooLong?: boolean;
  };
}

export interface Message<Header> {
  readonly header: Header;
  readonly body: Uint8Array;
}

export function encodeMessage(header: object, body: Uint8Array = new Uint8Array()): Uint8Array<ArrayBuffer> {
  const prefix = new ByteWriter();
  prefix.u8(protocolVersion);
  prefix.text(JSON.stringify(header));
  const bytes = new Uint8Array(prefix.length + body.length);
  bytes.set(prefix.finish());
  bytes.set(body, bytes.length - body.length);
  return bytes;
}

export const badRequest = (reason: string): CodedError => new CodedError('bad_data', reason);
/** The same request may succeed later. */
export const unavailable = (reason: string): CodedError => new CodedError('unavailable', reason);

/** The body shares the memory of `bytes`. Throws CodedError `bad_data`. */
export function decodeMessage<Header>(bytes: Uint8Array): Message<Header> {
  try {
    const reader = new ByteReader(bytes);
    const version = reader.u8();
    if (version !== protocolVersion)
      throw new Error(`version ${version} is not supported; use the same release as the cluster`);
    return { header: JSON.parse(reader.text()) as Header, body: reader.raw(reader.remaining) };
  } catch (error) {
    throw badRequest(`invalid transfer message: ${errorText(error)}`);
  }
}

const isTexts = (value: unknown): boolean =>
  value === undefined || (Array.isArray(value) && value.every((text) => typeof text === 'string'));

/** Like `decodeMessage`, for what a client sent. */
export function decodeRequest(bytes: Uint8Array, shards: number): Message<Request> {
  const message = decodeMessage<Request | null>(bytes);
  const { header, body } = message;
  if (header !== null && isForCluster(header)) return { header, body };
  if (header === null || !Number.isInteger(header.shards) || !hasValidFields(header))
    throw badRequest('invalid transfer request; use the same release as the cluster');
  if (!Number.isInteger(header.shard) || header.shard < 0 || header.shard >= Math.max(shards, header.shards))
    throw badRequest(`invalid shard ${header.shard}: the cluster has ${shards} shards`);
  return { header, body };
}

/** Throws as `decodeRequest` does. */
export function shardOfRequest(bytes: Uint8Array, shards: number): number {
  const { header } = decodeRequest(bytes, shards);
  if (isForCluster(header)) throw badRequest('the transfer request names no shard');
  return header.shard;
}

function hasValidFields(request: ShardRequest): boolean {
  switch (request.type) {
    case 'ranges':
      return Number.isFinite(request.fromMs ?? 0) && Number.isFinite(request.toMs ?? 0);
    case 'usage':
      return typeof request.rules === 'object' && request.rules !== null && request.nodeRetentionMs >= 0;
    case 'write':
      return ['check', 'ifMissing', 'always'].includes(request.mode) && Number.isInteger(request.placedSince);
    case 'count':
    case 'read':
      return (
        Number.isFinite(request.fromMs) &&
        Number.isFinite(request.toMs) &&
        isTexts(request.selectors) &&
        (request.type === 'count' || isTexts(request.after))
      );
    default:
      return false;
  }
}

/** Throws as `decodeMessage` does. */
export const transferRequestType = (bytes: Uint8Array): Request['type'] =>
  decodeMessage<Request>(bytes).header.type;

/** Undefined if the request's shard means the same in this table. Throws CodedError. */
export function splitResponse(request: ShardRequest, table: ShardTable): Uint8Array<ArrayBuffer> | undefined {
  const [shards, splitInto] = [request.shards, table.shards.length];
  if (shards === splitInto) return undefined;
  if (shards > splitInto) throw unavailable('the node has not split its shards yet');
  return encodeMessage({ splitInto } satisfies SplitResponse);
}

/** For a worker, whose table may differ from the called node's. */
export function assertSameShards(
  request: ShardRequest,
  { table, isSplitting }: { readonly table: ShardTable; readonly isSplitting: boolean },
): void {
  if (isSplitting || splitResponse(request, table) !== undefined)
    throw unavailable('the shards are being split');
}
