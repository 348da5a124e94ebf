/** The client of bulk transfer, which import, export, backup and restore share. docs/design/storage.md has the rules. */
import { clockToleranceMs, delay, nextTurn } from '../../lib/base/index.ts';
import {
  distinctGaps,
  type HistoryRules,
  type KnownGap,
  type Labels,
  type SeriesColumns,
} from '../../lib/model/index.ts';
import { encodeBlock, type Pausing, PortableBlock } from '../tsdb/index.ts';
import { shardFinder } from './blocks.ts';
import type { ClusterApi } from './cluster_api.ts';
import type { BackedUpState, StateItem } from './cluster_state.ts';
import { halvesOf, joinRanges, joinSeries, joinUsage, type ShardAt } from './halves.ts';
import {
  abilities,
  type ClusterInfo,
  type Doubts,
  decodeMessage,
  encodeMessage,
  type Message,
  type Request,
  type Responses,
  type Selection,
  type SplitResponse,
  type StoredRange,
  type TimeRange,
} from './protocol.ts';
import { SeriesWriter, type WriterOptions } from './series_writer.ts';

/** Silent senders that scraped once a minute have their held samples stored by then. */
const heldWaitMsMax = 150_000;
const heldPollMs = 2_000;

async function call<R extends Request>(
  api: ClusterApi,
  request: R,
  body?: Uint8Array,
): Promise<Message<Responses[R['type']]>> {
  const path = '/api/v1/admin/transfer';
  const headers = { 'content-type': 'application/octet-stream' };
  return decodeMessage(
    await api.call({
      method: 'POST',
      path,
      headers,
      body: encodeMessage({ ...abilities, ...request }, body),
    }),
  );
}

const isSplit = (header: object): header is SplitResponse => 'splitInto' in header;

/** A selection with the last series that was read of it. `shards` defaults to `info.shards`. */
type Cursor = Selection & { readonly shards?: number; readonly after?: readonly string[] | undefined };

/**
 * Every method retries transient errors, and then rejects with a message for the user. Shard numbers keep the
 * meaning that they had when the client was opened: after a split, both halves are read.
 */
export class TransferClient {
  readonly #api: ClusterApi;
  readonly #pausing: Pausing;
  #info: ClusterInfo;
  /** The cluster's current number of shards, as far as writes have revealed it. */
  #presentShards: number;
  readonly #replicas = new Map<string, string | undefined>();
  #shardOf: (labels: Labels) => number;
  #doubts: KnownGap[] = [];

  private constructor(api: ClusterApi, info: ClusterInfo) {
    this.#api = api;
    this.#presentShards = info.shards;
    this.#pausing = { clock: api.clock, breathe: () => nextTurn(api.clock) };
    this.#info = info;
    this.#shardOf = shardFinder(info.shards, info.placement);
  }

  static async open(api: ClusterApi): Promise<TransferClient> {
    return new TransferClient(api, (await call(api, { type: 'info' })).header);
  }

  /** As of the start, or of the last change of the placement rules. */
  get info(): ClusterInfo {
    return this.#info;
  }

  /** The doubts about all that has been read since the last call. */
  takeDoubts(): KnownGap[] {
    return this.#doubts.splice(0);
  }

  #noteDoubts({ doubts }: Doubts): void {
    if (doubts !== undefined) this.#doubts = distinctGaps([...this.#doubts, ...doubts]);
  }

  /** The time on the cluster's clock. */
  async presentMs(): Promise<number> {
    return (await call(this.#api, { type: 'info' })).header.nowMs;
  }

  shardOf(labels: Labels): number {
    return this.#shardOf(labels) % this.#info.shards;
  }

  writer({ isCheckOnly = false, ...options }: WriterOptions = {}): SeriesWriter {
    const mode = isCheckOnly ? 'check' : 'ifMissing';
    const send = async (shard: number, block: Uint8Array): Promise<Responses['write']> => {
      const placedSince = this.#info.placement?.since ?? 0;
      const { header } = await call(
        this.#api,
        { type: 'write', shard, shards: this.#presentShards, mode, placedSince },
        block,
      );
      const counts = isSplit(header) ? { added: 0, present: 0, conflicting: 0, isMisplaced: true } : header;
      if (counts.isMisplaced) await this.#refreshPlacement();
      return counts;
    };
    return new SeriesWriter(
      { ...this.#info, shardOf: (labels) => this.#shardOf(labels), send },
      this.#pausing,
      options,
    );
  }

  async #refreshPlacement(): Promise<void> {
    const { header: info } = await call(this.#api, { type: 'info' });
    if (
      (info.placement?.since ?? 0) <= (this.#info.placement?.since ?? 0) &&
      info.shards <= this.#presentShards
    )
      return;
    this.#presentShards = info.shards;
    this.#info = { ...info, shards: this.#info.shards };
    this.#shardOf = shardFinder(info.shards, info.placement);
  }

  /**
   * The time ranges in which the shard may have samples: ascending, disjoint and within one UTC day each. Those outside
   * `wanted` may be left out.
   */
  async ranges(shard: number, wanted?: TimeRange): Promise<readonly StoredRange[]> {
    const responses = await this.#ofHalves(shard, (at) =>
      call(this.#api, { type: 'ranges', ...at, ...wanted }),
    );
    for (const response of responses) this.#noteDoubts(response);
    return joinRanges(responses.flatMap(({ ranges }) => ranges));
  }

  /**
   * Waits until the samples that redundant senders sent before `timeMs` are stored or covered, because a read does not see
   * held ones. All shards are awaited before any is read, since a new placement rule may move the samples to another.
   */
  async awaitHeld(timeMs: number, say: (message: string) => void): Promise<void> {
    const { clock } = this.#api;
    const endMs = clock.monotonicMs() + heldWaitMsMax;
    for (let polls = 0; await this.#holdsFrom(timeMs + clockToleranceMs); polls++) {
      if (clock.monotonicMs() >= endMs)
        return say("A standby sender's newest samples are still held, and are left out");
      if (polls === 0) say('Waiting for the held samples of redundant senders');
      await delay(clock, heldPollMs);
    }
  }

  async #holdsFrom(timeMs: number): Promise<boolean> {
    for (let shard = 0; shard < this.#info.shards; shard++) {
      const halves = await this.#ofHalves(shard, (at) =>
        call(this.#api, { type: 'ranges', ...at, fromMs: 0, toMs: 0 }),
      );
      if (halves.some(({ heldSinceMs = Infinity }) => heldSinceMs <= timeMs)) return true;
    }
    return false;
  }

  /** The response of the shard, or those of the shards that it has become. */
  async #ofHalves<T extends object>(
    shard: number,
    request: (at: ShardAt) => Promise<Message<T>>,
    shards: number = this.#info.shards,
  ): Promise<T[]> {
    const { header } = await request({ shard, shards });
    if (!isSplit(header)) return [header];
    const halves = halvesOf({ shard, shards }).map((half) =>
      this.#ofHalves(half.shard, request, half.shards),
    );
    return (await Promise.all(halves)).flat();
  }

  /** The selected samples, which must lie within one UTC day, as portable blocks. */
  async *blocks(selection: Cursor): AsyncGenerator<Uint8Array> {
    for await (const page of this.#pages(selection)) {
      if (Array.isArray(page)) for (const half of page) yield* this.blocks(half);
      else yield page;
    }
  }

  /** Yields the blocks. After a split, the last item is a cursor for the rest of each half. */
  async *#pages({
    after,
    shards = this.#info.shards,
    ...selection
  }: Cursor): AsyncGenerator<Uint8Array | [Cursor, Cursor]> {
    do {
      const { header, body } = await call(this.#api, { ...selection, type: 'read', shards, after });
      if (isSplit(header)) {
        const [a, b] = halvesOf({ shard: selection.shard, shards });
        return yield (await Promise.all(
          [a, b].map(async (half) => ({
            ...selection,
            ...half,
            after,
            replica: await this.#replicaOf(half),
          })),
        )) as [Cursor, Cursor];
      }
      this.#noteDoubts(header);
      if (body.length > 0) yield body;
      after = header.next;
    } while (after !== undefined);
  }

  /** The halves of a shard may have different replicas. Undefined selects the owner. */
  async #replicaOf(at: ShardAt): Promise<string | undefined> {
    const key = `${at.shard} ${at.shards}`;
    if (!this.#replicas.has(key)) {
      const { header } = await call(this.#api, { type: 'ranges', ...at });
      this.#replicas.set(key, isSplit(header) ? undefined : header.ranges[0]?.replica);
    }
    return this.#replicas.get(key);
  }

  /** Like `blocks`, but yields each series once, ordered by metric name and then by labels. */
  async *read(selection: Cursor): AsyncGenerator<SeriesColumns> {
    for await (const page of this.#pages(selection))
      yield* Array.isArray(page) ? joinSeries(this.read(page[0]), this.read(page[1])) : this.decode(page);
  }

  decode(block: Uint8Array): AsyncGenerator<SeriesColumns> {
    return new PortableBlock(block).series(this.#pausing);
  }

  /** Encodes the series as a replica encodes one of its `ranges`. Undefined without samples. */
  encode({ fromMs, toMs }: TimeRange, series: AsyncIterable<SeriesColumns>): Promise<Uint8Array | undefined> {
    return encodeBlock({ startMs: fromMs, lengthMs: toMs + 1 - fromMs }, series, this.#pausing);
  }

  /** Counts the samples on a replica, in a range of any length. */
  async count(selection: Selection): Promise<{ samples: number }> {
    const { shard, fromMs, toMs } = selection;
    const count = async (first: StoredRange, last: StoredRange): Promise<Responses['count']> => {
      const range = { fromMs: Math.max(first.fromMs, fromMs), toMs: Math.min(last.toMs, toMs) };
      const request = { ...selection, ...range, type: 'count', replica: first.replica } as const;
      const halves = await this.#ofHalves(shard, (at) => call(this.#api, { ...request, ...at }));
      return {
        samples: halves.reduce((sum, half) => sum + half.samples, 0),
        isTooLong: halves.some((half) => half.isTooLong),
      };
    };
    const ranges = (await this.ranges(shard, { fromMs, toMs })).filter(
      (range) => Math.max(range.fromMs, fromMs) <= Math.min(range.toMs, toMs),
    );
    if (ranges.length > 1) {
      const { samples, isTooLong } = await count(ranges[0] as StoredRange, ranges.at(-1) as StoredRange);
      if (!isTooLong) return { samples };
    }
    let samples = 0;
    for (const range of ranges) samples += (await count(range, range)).samples;
    return { samples };
  }

  /** What the rules would remove from the shard, or downsample. */
  async usage(shard: number, rules: HistoryRules): Promise<Responses['usage']> {
    const { nodeRetentionMs } = this.#info;
    return (
      await this.#ofHalves(shard, (at) => call(this.#api, { type: 'usage', ...at, rules, nodeRetentionMs }))
    ).reduce(joinUsage);
  }

  /** Calls another endpoint of the cluster, with the same retries. */
  call(request: Parameters<ClusterApi['call']>[0]): Promise<Uint8Array> {
    return this.#api.call(request);
  }

  async state(): Promise<BackedUpState> {
    return (await call(this.#api, { type: 'state' })).header;
  }

  async restoreState(item: StateItem): Promise<Responses['restoreState']> {
    return (await call(this.#api, { type: 'restoreState', item })).header;
  }

  /** The cluster learns the schedule of its backups from the first, and forgets it with the second. */
  async report(type: 'backupSucceeded' | 'backupsEnded'): Promise<void> {
    await call(this.#api, { type });
  }

  close(): Promise<void> {
    return this.#api.close();
  }
}
