/** Collects series by shard and time, encodes them as blocks and sends several at a time, within a fixed amount of memory. */
import {
  type Labels,
  lowerBound,
  type SeriesColumns,
  seriesOfPoints,
  sliceSummaries,
  summaryFields,
} from '../../lib/model/index.ts';
import {
  type BlockSpan,
  compareMetricFirst,
  encodeBlock,
  futureToleranceMs,
  isLong,
  mergeColumns,
  type Pausing,
  PortableBlock,
} from '../tsdb/index.ts';
import { decodedBlockBytes, decodedBytes, spanAt } from './blocks.ts';
import { type BlockCounts, blockBytesMax, type ClusterInfo, type Responses } from './protocol.ts';

/** Every sample that was added is in one of these once `flush` has resolved. One given twice counts as present. */
export interface WriteCounts extends BlockCounts {
  /** More than ten minutes ahead of the cluster's clock: not stored. */
  future: number;
  /** The size of the blocks that were sent. */
  bytes: number;
}

export interface WriterOptions {
  readonly onProgress?: (counts: WriteCounts) => void;
  /** Stores nothing; `added` counts the samples that an in-sync replica lacks. */
  readonly isCheckOnly?: boolean;
  /** From 0 to 1: the writer makes smaller blocks and sends fewer at once, to take this share of its usual memory. */
  readonly memoryShare?: number;
}

export interface WriteTarget extends Pick<ClusterInfo, 'nowMs' | 'retentionMs'> {
  readonly shardOf: (labels: Labels) => number;
  /** After a misplaced block, `shardOf` goes by the cluster's present rules. */
  readonly send: (shard: number, block: Uint8Array) => Promise<Responses['write']>;
}

interface Pending extends BlockSpan {
  readonly shard: number;
  readonly parts: SeriesColumns[];
  samples: number;
  bytes: number;
}

const sendsMax = 6;
/** A longer series is added in slices, so that no block outgrows its limit by much. */
const sliceSamplesMax = 8192;

const keyOf = (shard: number, { startMs, lengthMs }: BlockSpan): string => `${shard} ${startMs} ${lengthMs}`;

export class SeriesWriter {
  readonly #target: WriteTarget;
  readonly #pausing: Pausing;
  readonly #options: WriterOptions;
  readonly #openedMs: number;
  readonly #blockBytes: number;
  readonly #sendsMax: number;
  readonly #counts: WriteCounts = { added: 0, present: 0, conflicting: 0, expired: 0, future: 0, bytes: 0 };
  /** By `keyOf`. */
  readonly #pending = new Map<string, Pending>();
  #pendingBytes = 0;
  readonly #sending = new Set<Promise<void>>();
  /** The keys of long blocks that the cluster has refused. */
  readonly #tooLong = new Set<string>();
  /** Blocks that do not fit their shard or time range. Their series are added one by one. */
  readonly #misplaced: PortableBlock[] = [];
  #failure: { readonly error: unknown } | undefined;

  constructor(target: WriteTarget, pausing: Pausing, options: WriterOptions) {
    this.#target = target;
    this.#pausing = pausing;
    this.#options = options;
    const { memoryShare = 1 } = options;
    this.#blockBytes = memoryShare * decodedBlockBytes;
    this.#sendsMax = Math.ceil(memoryShare * sendsMax);
    this.#openedMs = pausing.clock.monotonicMs();
  }

  /**
   * Adds samples in any order of series and time. The columns may be reused once this has resolved. Calls must not
   * overlap: awaiting them is the backpressure. Samples within `period`, which `blockLengthMaxMs` must allow, share a block.
   */
  async add(series: SeriesColumns, period?: BlockSpan): Promise<void> {
    assertWellFormed(series);
    await this.#add(series, period);
    if (this.#misplaced.length > 0) await this.#addMisplaced();
  }

  /** Adds a block from `TransferClient.blocks`. It is sent unchanged if all of it fits the retention and `shard`. */
  async addBlock(bytes: Uint8Array, shard: number | undefined): Promise<void> {
    const block = new PortableBlock(bytes);
    const { startMs, lengthMs, minTimeMs, maxTimeMs } = block.header;
    const isKept = minTimeMs >= this.#oldestMs && maxTimeMs <= this.#newestMs;
    const fits = bytes.length <= blockBytesMax && lengthMs <= spanAt(startMs, this.#target.nowMs).lengthMs;
    if (shard !== undefined && isKept && fits) await this.#send(shard, bytes);
    else this.#misplaced.push(block);
    await this.#addMisplaced();
  }

  /** Resolves when all that was added is on disk on every in-sync replica. The counts are cumulative. */
  async flush(): Promise<WriteCounts> {
    do {
      await this.#addMisplaced();
      for (const key of this.#pending.keys()) await this.#encode(key);
      await Promise.all(this.#sending);
      this.#throwFailure();
    } while (this.#misplaced.length > 0);
    return { ...this.#counts };
  }

  /** Fixed, so that a long import divides its samples in the same way throughout. */
  get #oldestMs(): number {
    const { nowMs, retentionMs } = this.#target;
    return retentionMs > 0 ? Math.max(0, nowMs - retentionMs) : 0;
  }

  get #newestMs(): number {
    const elapsedMs = Math.floor(this.#pausing.clock.monotonicMs() - this.#openedMs);
    return this.#target.nowMs + elapsedMs + futureToleranceMs;
  }

  async #add(series: SeriesColumns, period?: BlockSpan): Promise<void> {
    this.#throwFailure();
    const { timestamps } = series;
    let from = lowerBound(timestamps, 0, timestamps.length, this.#oldestMs);
    const end = lowerBound(timestamps, from, timestamps.length, this.#newestMs + 1);
    this.#counts.expired += from;
    this.#counts.future += timestamps.length - end;
    const shard = this.#target.shardOf(series.labels);
    while (from < end) {
      const span = this.#spanAt(timestamps[from] as number, shard, period);
      const to = lowerBound(
        timestamps,
        from,
        Math.min(end, from + sliceSamplesMax),
        span.startMs + span.lengthMs,
      );
      const key = keyOf(shard, span);
      const pending = this.#pending.get(key) ?? { ...span, shard, parts: [], samples: 0, bytes: 0 };
      this.#pending.set(key, pending);
      const part = sliceOf(series, from, to);
      const bytes = decodedBytes(part);
      pending.parts.push(part);
      pending.samples += to - from;
      pending.bytes += bytes;
      this.#pendingBytes += bytes;
      from = to;
      if (pending.bytes >= this.#blockBytes) await this.#encode(key);
      while (this.#pendingBytes > 2 * this.#blockBytes) await this.#encode(this.#largestExcept(key));
    }
  }

  #spanAt(timeMs: number, shard: number, period: BlockSpan | undefined): BlockSpan {
    const isWithin =
      period !== undefined && timeMs >= period.startMs && timeMs < period.startMs + period.lengthMs;
    return isWithin && isLong(period) && !this.#tooLong.has(keyOf(shard, period))
      ? period
      : spanAt(timeMs, this.#target.nowMs);
  }

  /** The block that is being filled is spared: sources tend to continue with it. */
  #largestExcept(spared: string): string {
    let [largest, largestBytes] = [spared, 0];
    for (const [key, { bytes }] of this.#pending)
      if (key !== spared && bytes > largestBytes) [largest, largestBytes] = [key, bytes];
    return largest;
  }

  async #addMisplaced(): Promise<void> {
    for (let block = this.#misplaced.shift(); block !== undefined; block = this.#misplaced.shift())
      for await (const series of block.series(this.#pausing)) await this.#add(series);
  }

  async #encode(key: string): Promise<void> {
    const pending = this.#pending.get(key) as Pending;
    this.#pending.delete(key);
    this.#pendingBytes -= pending.bytes;
    const series = merged(pending.parts);
    this.#counts.present += series.reduce(
      (left, { timestamps }) => left - timestamps.length,
      pending.samples,
    );
    const block = await encodeBlock(pending, series, this.#pausing);
    if (block !== undefined) await this.#send(pending.shard, block);
  }

  /** Resolves once the block is on its way. */
  async #send(shard: number, block: Uint8Array): Promise<void> {
    while (this.#sending.size >= this.#sendsMax) await Promise.race(this.#sending);
    this.#throwFailure();
    const sending: Promise<void> = this.#target
      .send(shard, block)
      .then((result) => this.#note(result, shard, block))
      .catch((error: unknown) => {
        this.#failure ??= { error };
      })
      .finally(() => this.#sending.delete(sending));
    this.#sending.add(sending);
  }

  #note(
    { added, present, conflicting, expired = 0, isMisplaced, isTooLong }: Responses['write'],
    shard: number,
    block: Uint8Array,
  ): void {
    if (isMisplaced || isTooLong) {
      const refused = new PortableBlock(block);
      this.#misplaced.push(refused);
      if (isTooLong) this.#tooLong.add(keyOf(shard, refused.header));
    }
    const counts = this.#counts;
    counts.added += added;
    counts.present += present;
    counts.conflicting += conflicting;
    counts.expired += expired;
    counts.bytes += block.length;
    this.#options.onProgress?.({ ...counts });
  }

  #throwFailure(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}

function assertWellFormed({
  labels,
  timestamps,
  values,
  histograms,
  startTimes,
  summaries,
}: SeriesColumns): void {
  const { length } = timestamps;
  if (labels.size === 0) throw new Error('a series has no labels');
  if (
    values.length !== length ||
    (histograms ?? values).length !== length ||
    (startTimes ?? values).length !== length ||
    (summaries !== undefined && summaries.length !== length * summaryFields)
  )
    throw new Error(`the columns of ${labels} differ in length`);
  for (let i = 0; i < length; i++) {
    const timeMs = timestamps[i] as number;
    if (!Number.isInteger(timeMs) || (i > 0 && timeMs <= (timestamps[i - 1] as number)))
      throw new Error(`timestamp ${timeMs} of ${labels} is out of order or not a whole number`);
  }
}

/** A copy of samples `[from, to)`. */
export function sliceOf(series: SeriesColumns, from: number, to: number): SeriesColumns {
  const { labels, timestamps, values, histograms, startTimes, summaries } = series;
  return seriesOfPoints(labels, {
    times: timestamps.slice(from, to),
    values: values.slice(from, to),
    histograms: histograms?.slice(from, to),
    startTimes: startTimes?.slice(from, to),
    summaries: sliceSummaries(summaries, from, to)?.slice(),
  });
}

/** Sorted, each series once. */
function merged(parts: SeriesColumns[]): SeriesColumns[] {
  parts.sort((a, b) => compareMetricFirst(a.labels, b.labels));
  const series: SeriesColumns[] = [];
  for (let from = 0, to = 1; from < parts.length; from = to++) {
    const first = parts[from] as SeriesColumns;
    while (parts[to]?.labels.equals(first.labels)) to++;
    series.push(to - from === 1 ? first : mergeColumns(parts.slice(from, to)));
  }
  return series;
}
