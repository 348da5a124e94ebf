/** How two replicas compare their stamps. A request covers many shards, and needs no shard table. */

import type { Comparison } from '../../../cluster/index.ts';
import { ByteReader, ByteWriter, CodedError } from '../../../lib/base/index.ts';
import { requestKinds } from '../../../lib/rpc/index.ts';
import { actorErrorCodes, type PeerChannel } from '../../shards/index.ts';
import {
  hasStamp,
  noStamps,
  readStamp,
  readStampVector,
  type Stamp,
  type StampVector,
  writeStamp,
  writeStampVector,
} from '../../tsdb/index.ts';

/**
 * `compare` has no side effect. `follow` comes from the owner, and makes the replica hand off whatever the
 * owner lacks. `handoff` goes to the owner, which returns a stamp that covers all its data. `followInTurn` is
 * a `follow` that the replica holds until the shard has its turn (balancing_turns.ts). The index is the wire value.
 */
const purposes = ['compare', 'follow', 'handoff', 'followInTurn'] as const;

export interface Probe {
  readonly shard: number;
  readonly purpose: (typeof purposes)[number];
  /** The sender's stamps. */
  readonly stamps: StampVector;
}

/** The index is the wire value. */
const verifications = ['unverified', 'verified', 'outOfSync'] as const;
export type ReplicaVerification = (typeof verifications)[number];

export interface ProbeResult {
  readonly stamps: StampVector;
  /** The replica may have samples that the sender lacks. */
  readonly isAhead: boolean;
  readonly own?: Stamp | undefined;
  /** A replica that may yet report a loss is `outOfSync` too. */
  readonly verification?: ReplicaVerification | undefined;
}

export const emptyReplica: ProbeResult = { stamps: noStamps, isAhead: false };

/** Whether the replica has data but no stamps: data from before stamps existed, or after damage. */
export const isUnstamped = ({ stamps, isAhead }: ProbeResult): boolean => isAhead && stamps.size === 0;

const formatVersion = 1;
const flags = { isAhead: 1, hasOwn: 2 } as const;
const verificationShift = 2;

function encodeList<T>(
  all: readonly T[],
  write: (into: ByteWriter, one: T) => void,
): Uint8Array<ArrayBuffer> {
  const into = new ByteWriter();
  into.u8(formatVersion);
  for (const one of all) write(into, one);
  return into.finish();
}

function decodeList<T>(bytes: Uint8Array, read: (reader: ByteReader) => T): T[] {
  const [reader, all] = [new ByteReader(bytes), [] as T[]];
  if (reader.u8() !== formatVersion)
    throw new CodedError('bad_batch', 'a comparison of stamps has an unknown version');
  while (reader.remaining > 0) all.push(read(reader));
  return all;
}

const encodeProbes = (probes: readonly Probe[]): Uint8Array =>
  encodeList(probes, (into, { shard, purpose, stamps }) => {
    into.varint(shard);
    into.u8(purposes.indexOf(purpose));
    writeStampVector(into, stamps);
  });

/** Leaves out the shards for which `respond` has no result or rejects. */
export async function respondToProbes(
  request: Uint8Array,
  respond: (probe: Probe) => Promise<ProbeResult | undefined>,
): Promise<Uint8Array> {
  const probes = decodeList(request, (reader) => ({
    shard: reader.varint(),
    purpose: purposes[reader.u8()] ?? 'compare',
    stamps: readStampVector(reader),
  }));
  const results = await Promise.all(probes.map((probe) => respond(probe).catch(() => undefined)));
  return encodeList(
    probes.map(({ shard }, i) => ({ shard, result: results[i] })),
    (into, { shard, result }) => {
      if (result === undefined) return;
      into.varint(shard);
      const verification = verifications.indexOf(result.verification ?? 'unverified') << verificationShift;
      into.u8(
        verification | (result.isAhead ? flags.isAhead : 0) | (result.own === undefined ? 0 : flags.hasOwn),
      );
      writeStampVector(into, result.stamps);
      if (result.own !== undefined) writeStamp(into, result.own);
    },
  );
}

export interface ProbeRoute {
  readonly peers: Pick<PeerChannel, 'replicate'>;
  readonly node: string;
  /** The number of splits that the shards reflect, if the worker has no table. */
  readonly splits?: number;
  readonly deadlineMs?: number;
}

/** Resolves with the results by shard. Shards for which the node had no result are missing. */
export async function sendProbes(
  probes: readonly Probe[],
  { peers, node, ...options }: ProbeRoute,
): Promise<Map<number, ProbeResult>> {
  const responses = await peers.replicate(node, probes, encodeProbes, {
    ...options,
    kind: requestKinds.probe,
  });
  const read = (reader: ByteReader): [number, ProbeResult] => {
    const [shard, bits, stamps] = [reader.varint(), reader.u8(), readStampVector(reader)];
    const own = (bits & flags.hasOwn) === 0 ? undefined : readStamp(reader);
    return [
      shard,
      {
        stamps,
        isAhead: (bits & flags.isAhead) !== 0,
        own,
        verification: verifications[bits >> verificationShift],
      },
    ];
  };
  return new Map(responses.flatMap((response) => decodeList(response, read)));
}

export function resultFor(
  shard: number,
  node: string,
  results: ReadonlyMap<number, ProbeResult>,
): ProbeResult {
  const result = results.get(shard);
  if (result !== undefined) return result;
  throw new CodedError(actorErrorCodes.unavailable, `${node} cannot compare shard ${shard} now`);
}

/** What the result proves about a replica with these stamps, if anything. Records that it has sent since the probe do not count. */
export function comparisonOf(
  { isAhead, stamps, verification }: ProbeResult,
  own: StampVector,
): Comparison | undefined {
  if (isAhead && [...stamps].some(([writer, number]) => !hasStamp(own, { writer, number }))) return 'ahead';
  if (verification === 'outOfSync') return undefined;
  return verification === 'verified' ? 'complete' : 'equal';
}
