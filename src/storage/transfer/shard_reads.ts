/** A worker's side of reading in bulk. A replica responds only if it has all acknowledged samples of the shard. */
import { createHash } from 'node:crypto';
import { errorText } from '../../lib/base/index.ts';
import {
  compileScope,
  describeGap,
  distinctGaps,
  gapId,
  gapTime,
  hasShard,
  isDoubt,
  isLoss,
  type KnownGap,
  Labels,
  type Matcher,
  type SeriesColumns,
  type ShardFault,
} from '../../lib/model/index.ts';
import { parseSelector } from '../../lib/promql/index.ts';
import { heldSinceMs } from '../ingest/index.ts';
import type { ClusterView, HostedShards } from '../shards/index.ts';
import {
  blockRangeMs,
  compactedBlockRangeMs,
  encodeBlock,
  type Lifetime,
  lifetimesOf,
  type Pausing,
  type ShardReader,
} from '../tsdb/index.ts';
import { decodedBlockBytes, decodedBytes, needSingleDays, spanAt } from './blocks.ts';
import {
  assertSameShards,
  badRequest,
  type EntryUsage,
  encodeMessage,
  type Responses,
  type Selection,
  type ShardRequest,
  type StoredRange,
  type TimeRange,
  unavailable,
} from './protocol.ts';
import { storedSeries } from './stored_series.ts';

type ReadRequest = Exclude<ShardRequest, { type: 'write' }>;

interface ReadResult {
  readonly header: object;
  readonly body?: Uint8Array | undefined;
}

const allTime: TimeRange = { fromMs: 0, toMs: Number.POSITIVE_INFINITY };

export interface ReadDeps {
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly isTableCurrent: () => Promise<boolean>;
}

export class ShardReads {
  readonly #view: ClusterView;
  readonly #hosted: HostedShards;
  readonly #isTableCurrent: () => Promise<boolean>;

  constructor({ view, hosted, isTableCurrent }: ReadDeps) {
    this.#view = view;
    this.#hosted = hosted;
    this.#isTableCurrent = isTableCurrent;
  }

  async respond(request: ReadRequest, pausing: Pausing): Promise<Uint8Array<ArrayBuffer>> {
    const { shard } = request;
    const range = request.type === 'ranges' || request.type === 'usage' ? allTime : request;
    // A stale table may list this replica as in sync after the owner has stopped waiting for it.
    if (this.#view.hasQuorum && !(await this.#isTableCurrent()))
      throw unavailable('the shard table may be out of date');
    assertSameShards(request, this.#view);
    const epoch = this.#assertComplete(shard, range);
    // A gap that ends during the read may have been filled too late for it.
    const gapsBefore = this.#gapsIn(shard, range);
    const { store } = await this.#hosted.host(shard);
    await this.#hosted.change(shard, { type: 'barrier' });
    const { header, body } = await this.#read(store, request, pausing);
    assertSameShards(request, this.#view);
    if (this.#assertComplete(shard, range) !== epoch) throw unavailable(`shard ${shard} has moved`);
    const doubts = distinctGaps([...gapsBefore, ...this.#gapsIn(shard, range)].filter(isDoubt));
    return encodeMessage(doubts.length === 0 ? header : { ...header, doubts }, body);
  }

  async #read(store: ShardReader, request: ReadRequest, pausing: Pausing): Promise<ReadResult> {
    const nowMs = Math.floor(pausing.clock.nowMs());
    switch (request.type) {
      case 'ranges':
        await store.bucket.list.load();
        return {
          header: {
            ranges: rangesOf(store, request, this.#view.self, nowMs),
            heldSinceMs: heldSinceMs(store),
          },
        };
      case 'usage':
        return { header: await usageOf(store, request, nowMs) };
      case 'count':
        return { header: await count(store, request, pausing) };
      case 'read':
        return readBlock(store, request, pausing);
    }
  }

  /** Returns the epoch of the shard. */
  #assertComplete(shard: number, range: TimeRange): number {
    const { self, table, assignment } = this.#view;
    const entry = table.shards[shard];
    if (!this.#view.hasQuorum) throw unavailable('the cluster has no quorum');
    if (entry?.inSync.includes(self) !== true) throw unavailable(`shard ${shard} is not in sync here`);
    if (this.#view.isUnverified(shard)) throw unavailable(`shard ${shard} is not verified here yet`);
    const down = assignment.missing.find(({ shards }) => shards.includes(shard));
    if (down !== undefined) throw unavailable(`node ${down.nodeId} has data of shard ${shard} and is down`);
    if (assignment.scattered.some(({ shards }) => shards.includes(shard)))
      throw unavailable(`shard ${shard} has a pending handoff`);
    const losses = new Map<number, ShardFault>();
    this.#hosted.damage.explainLosses([shard], range, losses);
    if (losses.size > 0) throw unavailable(`shard ${shard}: ${losses.get(shard)?.reason}`);
    const gap = this.#gapsIn(shard, range).find((one) => isLoss(one) && !isDoubt(one));
    if (gap === undefined) return entry.epoch;
    // Waiting does not help, so the client must not retry.
    throw badRequest(
      `shard ${shard}: ${describeGap(gap)} (${gapTime(gap)}). Restore a backup, or run "torchring cluster gaps --accept ${gapId(gap)}"`,
    );
  }

  #gapsIn(shard: number, { fromMs, toMs }: TimeRange): KnownGap[] {
    const { gaps = [] } = this.#view.state;
    return gaps.filter((gap) => hasShard(gap, shard) && gap.fromMs <= toMs && gap.toMs >= fromMs);
  }
}

function rangesOf(
  store: ShardReader,
  wanted: Partial<TimeRange>,
  replica: string,
  nowMs: number,
): StoredRange[] {
  const found = new Map<number, { toMs: number; contents: (string | undefined)[] }>();
  for (const { minTimeMs, maxTimeMs, content } of store.extents()) {
    for (let timeMs = Math.max(0, minTimeMs); timeMs <= maxTimeMs;) {
      const { startMs, lengthMs } = spanAt(timeMs, nowMs);
      timeMs = startMs + lengthMs;
      if (timeMs <= (wanted.fromMs ?? 0) || startMs > (wanted.toMs ?? Infinity)) continue;
      const range = found.get(startMs) ?? { toMs: timeMs - 1, contents: [] };
      found.set(startMs, range);
      range.contents.push(content);
    }
  }
  return Array.from(found, ([fromMs, { toMs, contents }]) => {
    const hash = createHash('sha256').update(contents.join(' ')).digest('base64url').slice(0, 22);
    return { fromMs, toMs, replica, fingerprint: contents.includes(undefined) ? undefined : hash };
  }).sort((a, b) => a.fromMs - b.fromMs);
}

async function usageOf(
  { scan }: ShardReader,
  { rules, nodeRetentionMs }: Extract<ReadRequest, { type: 'usage' }>,
  nowMs: number,
): Promise<Responses['usage']> {
  const retention: EntryUsage[] = [];
  const downsampling: EntryUsage[] = [];
  const ofEntry = async (set: Lifetime): Promise<EntryUsage> => {
    const applies = await scan.hasSeries(set);
    const matches = applies || (await scan.hasSeries({ matchers: set.matchers }));
    return { ...(await scan.usage(set, nowMs - set.timeMs)), matches, applies };
  };
  for (const set of lifetimesOf(rules, nodeRetentionMs)) retention.push(await ofEntry(set));
  for (const { match, afterMs } of rules.downsampling ?? [])
    downsampling.push(await ofEntry({ matchers: compileScope([match]).flat(), timeMs: afterMs }));
  return { retention, downsampling };
}

function matchersOf({ selectors = [] }: Selection): (readonly Matcher[])[] {
  const parse = (text: string): readonly Matcher[] => {
    try {
      return parseSelector(text);
    } catch (error) {
      throw badRequest(`invalid selector ${text}: ${errorText(error)}`);
    }
  };
  return selectors.length === 0 ? [[]] : selectors.map(parse);
}

const isOneDay = ({ fromMs, toMs }: TimeRange): boolean =>
  Math.floor(fromMs / compactedBlockRangeMs) === Math.floor(toMs / compactedBlockRangeMs);

/** Throws unless the range lies within one day, which bounds the size of a series. */
function spanOf({ fromMs, toMs }: TimeRange): { startMs: number; lengthMs: number } {
  if (fromMs < 0 || toMs < fromMs || !isOneDay({ fromMs, toMs }))
    throw badRequest('the time range must lie within one UTC day');
  const startMs = fromMs - (fromMs % blockRangeMs);
  return { startMs, lengthMs: toMs - (toMs % blockRangeMs) + blockRangeMs - startMs };
}

async function count(
  store: ShardReader,
  selection: Selection,
  pausing: Pausing,
): Promise<Responses['count']> {
  const { fromMs, toMs } = selection;
  if (fromMs < 0 || toMs < fromMs) throw badRequest('the time range is empty, or begins before 1970');
  if (!isOneDay(selection) && needSingleDays(await store.scan.headers(selection)))
    return { samples: 0, isTooLong: true };
  let samples = 0;
  for await (const { timestamps } of storedSeries(store, matchersOf(selection), selection, pausing))
    samples += timestamps.length;
  return { samples };
}

/** Where a block ends depends on the samples alone, so that every replica gives the same blocks. */
async function readBlock(
  store: ShardReader,
  request: Extract<ReadRequest, { type: 'read' }>,
  pausing: Pausing,
): Promise<ReadResult> {
  const after = request.after === undefined ? undefined : Labels.fromSortedFlat(request.after);
  let next: readonly string[] | undefined;
  async function* untilFull(): AsyncGenerator<SeriesColumns> {
    let bytes = 0;
    for await (const series of storedSeries(store, matchersOf(request), request, pausing, after)) {
      yield series;
      bytes += decodedBytes(series);
      if (bytes < decodedBlockBytes) continue;
      next = series.labels.flat;
      return;
    }
  }
  const block = await encodeBlock(spanOf(request), untilFull(), pausing);
  return { header: { next }, body: block };
}
