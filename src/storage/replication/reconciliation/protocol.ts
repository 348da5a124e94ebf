/** The `Replica` interface between nodes. docs/formats/reconciliation.md has the layout. */

import { decodeSeries, encodeSeries } from '../../../formats/series/index.ts';
import { ByteReader, ByteWriter, type Clock, CodedError, type Timer } from '../../../lib/base/index.ts';
import { decompressSamples } from '../../shards/index.ts';
import {
  type Digests,
  readDigests,
  type StoredSeries,
  type TimeRange,
  writeDigests,
} from '../../tsdb/index.ts';
import type { LocalReplica, Replica, SliceDigests } from './replica.ts';

/** The kind of execution that carries these requests. */
export const compareKind = 'compare';

const formatVersion = 2;
/** The index is the wire value. */
const methods = ['sliceDigests', 'groupDigests', 'series', 'shareBlocks', 'dayDigests'] as const;
/** A page of series ends with the series that reaches this. */
const pageSamples = 100_000;
const pageSeries = 5_000;
/** A read that is not continued for this long lets go of its blocks. */
const readIdleMs = 60_000;

export interface Request extends TimeRange {
  readonly method: (typeof methods)[number];
  readonly shard: number;
  /** The ownership epoch in the requester's table. */
  readonly epoch: number;
  /** Names a read of series, so that each page continues where the last one ended. */
  readonly read: number;
  /** The groups to read. Only the first request of a read lists them. */
  readonly groups: readonly number[];
}

export class RemoteReplica implements Replica {
  readonly #target: Pick<Request, 'shard' | 'epoch' | 'read'>;
  readonly #send: (payload: Uint8Array) => Promise<Uint8Array>;

  constructor(
    target: Pick<Request, 'shard' | 'epoch' | 'read'>,
    send: (payload: Uint8Array) => Promise<Uint8Array>,
  ) {
    this.#target = target;
    this.#send = send;
  }

  async sliceDigests(range: TimeRange): Promise<SliceDigests> {
    return readSliceDigests(await this.#call('sliceDigests', range));
  }

  async dayDigests(range: TimeRange): Promise<SliceDigests> {
    return readSliceDigests(await this.#call('dayDigests', range));
  }

  async groupDigests(range: TimeRange): Promise<Digests> {
    return readDigests(await this.#call('groupDigests', range));
  }

  async *series(range: TimeRange, groups: ReadonlySet<number>): AsyncGenerator<StoredSeries> {
    for (let wanted = [...groups], hasMore = groups.size > 0; hasMore; wanted = []) {
      const reader = await this.#call('series', range, wanted);
      hasMore = reader.u8() === 1;
      for (const series of decodeSeries(reader.block()))
        yield { ...series, epochs: Float64Array.from(reader.uints(series.timestamps.length)) };
    }
  }

  async shareBlocks(range: TimeRange, groups?: ReadonlySet<number>): Promise<number> {
    return groups?.size === 0 ? 0 : (await this.#call('shareBlocks', range, [...(groups ?? [])])).varint();
  }

  async #call(
    method: Request['method'],
    range: TimeRange,
    groups: readonly number[] = [],
  ): Promise<ByteReader> {
    const { shard, epoch, read } = this.#target;
    const writer = new ByteWriter();
    writer.u8(formatVersion);
    writer.u8(methods.indexOf(method));
    for (const number of [shard, epoch, range.fromMs, range.toMs, read, ...groups]) writer.varint(number);
    const response = await this.#send(writer.finish());
    return new ByteReader(method === 'series' ? decompressSamples(response) : response);
  }
}

function readSliceDigests(reader: ByteReader): SliceDigests {
  const [fromMs, isDeleting] = [reader.varint(), reader.u8() === 1];
  const stage = { id: reader.u32(), beforeMs: reader.varint() };
  return { fromMs, isDeleting, stage, digests: readDigests(reader) };
}

/** Throws CodedError `bad_batch`. */
export function decodeRequest(payload: Uint8Array): Request {
  try {
    const reader = new ByteReader(payload);
    const [version, method] = [reader.u8(), methods[reader.u8()]];
    if (version !== formatVersion || method === undefined) throw new Error('unknown version or method');
    const [shard, epoch] = [reader.varint(), reader.varint()];
    const [fromMs, toMs, read] = [reader.varint(), reader.varint(), reader.varint()];
    const groups: number[] = [];
    while (reader.remaining > 0) groups.push(reader.varint());
    return { method, shard, epoch, fromMs, toMs, read, groups };
  } catch (cause) {
    throw new CodedError('bad_batch', 'cannot read a reconciliation request', { cause });
  }
}

export class Responder {
  readonly #clock: Clock;
  /** Reads that wait for their next request. A peer's worker has at most two. */
  readonly #reads = new Map<number, { readonly rest: AsyncGenerator<StoredSeries>; readonly idle: Timer }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async respond(request: Request, replica: LocalReplica): Promise<Uint8Array<ArrayBuffer>> {
    const writer = new ByteWriter();
    const groups = request.groups.length === 0 ? undefined : new Set(request.groups);
    if (request.method === 'sliceDigests' || request.method === 'dayDigests') {
      const { fromMs, isDeleting, stage, digests } = await replica[request.method](request);
      writer.varint(fromMs);
      writer.u8(isDeleting ? 1 : 0);
      writer.u32(stage.id);
      writer.varint(stage.beforeMs);
      writeDigests(writer, digests);
    } else if (request.method === 'groupDigests') writeDigests(writer, await replica.groupDigests(request));
    else if (request.method === 'shareBlocks') writer.varint(await replica.shareBlocks(request, groups));
    else await this.#writePage(writer, request, replica);
    return writer.finish();
  }

  stop(): void {
    for (const read of this.#reads.keys()) void this.#take(read)?.return(undefined);
  }

  async #writePage(writer: ByteWriter, request: Request, replica: LocalReplica): Promise<void> {
    const { read, groups } = request;
    const rest = groups.length > 0 ? replica.series(request, new Set(groups)) : this.#take(read);
    if (rest === undefined) throw new CodedError('unavailable', 'the read of series has expired');
    const page: StoredSeries[] = [];
    let hasMore = true;
    for (let samples = 0; hasMore && samples < pageSamples && page.length < pageSeries;) {
      const { done, value } = await rest.next();
      hasMore = done !== true;
      if (done === true) break;
      page.push(value);
      samples += value.timestamps.length;
    }
    if (hasMore) {
      const idle = this.#clock.after(readIdleMs, () => void this.#take(read)?.return(undefined));
      this.#reads.set(read, { rest, idle });
    }
    writer.u8(hasMore ? 1 : 0);
    writer.block(encodeSeries(page));
    for (const { epochs } of page) writer.column(Uint32Array.from(epochs));
  }

  #take(read: number): AsyncGenerator<StoredSeries> | undefined {
    const known = this.#reads.get(read);
    this.#reads.delete(read);
    known?.idle.cancel();
    return known?.rest;
  }
}
