/**
 * Reconciliation with a node of release 0.2.0, which knows one request: the digest of a whole time range. Differing slices
 * are found by halving the range, and their samples are read with a query.
 */
import { ByteReader, ByteWriter, CodedError } from '../../../lib/base/index.ts';
import { ExecuteKind, encodeSelect, openResponse } from '../../../query/distributed/index.ts';
import { decodeSeries } from '../../../query/promql/index.ts';
import {
  addDigests,
  compareMetricFirst,
  type Digest,
  type Digests,
  digestSliceMs,
  emptyDigest,
  isSameDigest,
  rangeOfSlices,
  type StoredSeries,
  sliceAt,
  type TimeRange,
} from '../../tsdb/index.ts';
import {
  comparableFromMs,
  digestsByGroup,
  groupOf,
  type LocalReplica,
  type Replica,
  type SliceDigests,
} from '../reconciliation/replica.ts';

/** Requests and responses are this byte and four varints. */
const formatVersion = 1;
/** The first varint of a response. After `expired` comes the time from which the replica keeps samples. */
const Response = { digest: 1, expired: 2 } as const;
const selectDeadlineMs = 20_000;

interface Target {
  readonly shard: number;
  readonly epoch: number;
}

export const isRequestOf02 = (payload: Uint8Array): boolean => payload[0] === formatVersion;

export async function respondTo02(
  payload: Uint8Array,
  replicaOf: (target: Target) => LocalReplica,
): Promise<Uint8Array<ArrayBuffer>> {
  const [shard, epoch, fromMs, toMs] = decode(payload);
  const found = await replicaOf({ shard, epoch }).sliceDigests({ fromMs, toMs });
  if (found.fromMs > fromMs) return encode(Response.expired, found.fromMs, 0, 0);
  const { samples, low, high } = [...found.digests.values()].reduce(addDigests, emptyDigest);
  return encode(Response.digest, samples, low, high);
}

export class Replica02 implements Replica {
  /** A query returns all series at once. */
  readonly lengthMsMax: number = digestSliceMs;
  readonly #target: Target;
  readonly #tableVersion: number;
  readonly #send: (payload: Uint8Array, kind?: string) => Promise<Uint8Array>;
  /** A replica is made for the exchange of one range. */
  #selected: Promise<StoredSeries[]> | undefined;

  constructor(
    target: Target,
    tableVersion: number,
    send: (payload: Uint8Array, kind?: string) => Promise<Uint8Array>,
  ) {
    this.#target = target;
    this.#tableVersion = tableVersion;
    this.#send = send;
  }

  async sliceDigests(range: TimeRange, ours: Digests): Promise<SliceDigests> {
    const digests: Digests = new Map();
    let { fromMs } = range;
    const fill = async (first: number, last: number): Promise<void> => {
      const part = rangeOfSlices(first, last, { fromMs, toMs: range.toMs });
      const theirs = part.fromMs > part.toMs ? emptyDigest : await this.#digest(part);
      if (typeof theirs === 'number') {
        fromMs = comparableFromMs(theirs);
        return fill(first, last);
      }
      const own = [...ours].filter(([slice]) => slice >= sliceAt(part.fromMs) && slice <= last);
      if (isSameDigest(theirs, own.map(([, digest]) => digest).reduce(addDigests, emptyDigest))) {
        for (const [slice, digest] of own) digests.set(slice, digest);
      } else if (theirs.samples > 0 && first === last) digests.set(first, theirs);
      else if (theirs.samples > 0) {
        const middle = Math.floor((first + last) / 2);
        await fill(first, middle);
        await fill(middle + 1, last);
      }
    };
    await fill(sliceAt(range.fromMs), sliceAt(range.toMs));
    return { fromMs, digests, stage: { id: 0, beforeMs: 0 }, isDeleting: false };
  }

  groupDigests(range: TimeRange): Promise<Digests> {
    return digestsByGroup(this.series(range));
  }

  async *series(range: TimeRange, groups?: ReadonlySet<number>): AsyncGenerator<StoredSeries> {
    this.#selected ??= this.#select(range);
    for (const series of await this.#selected) if (groups?.has(groupOf(series.labels)) ?? true) yield series;
  }

  async shareBlocks(): Promise<number> {
    return 0;
  }

  /** A number if the replica has expired part of the range: the time from which it keeps samples. */
  async #digest({ fromMs, toMs }: TimeRange): Promise<Digest | number> {
    const { shard, epoch } = this.#target;
    const [kind, samples, low, high] = decode(await this.#send(encode(shard, epoch, fromMs, toMs)));
    if (kind === Response.digest) return { samples, low, high };
    if (kind === Response.expired) return samples;
    throw new CodedError('unavailable', `the replica of shard ${shard} is not in sync`);
  }

  /** A query does not return epochs. Under the lowest one, samples only fill gaps. */
  async #select(range: TimeRange): Promise<StoredSeries[]> {
    const envelope = { tableVersion: this.#tableVersion, deadlineMs: selectDeadlineMs };
    const request = encodeSelect(envelope, { matchers: [], ...range }, 0);
    const { payload, unreadable } = openResponse(await this.#send(request, ExecuteKind.Select));
    if (unreadable !== undefined) throw new CodedError('unavailable', unreadable.reason);
    return decodeSeries(payload)
      .map((series) => ({ ...series, epochs: new Float64Array(series.timestamps.length) }))
      .sort((a, b) => compareMetricFirst(a.labels, b.labels));
  }
}

function encode(...numbers: readonly [number, number, number, number]): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.u8(formatVersion);
  for (const number of numbers) writer.varint(number);
  return writer.finish();
}

function decode(bytes: Uint8Array): [number, number, number, number] {
  const reader = new ByteReader(bytes.subarray(1));
  return [reader.varint(), reader.varint(), reader.varint(), reader.varint()];
}
