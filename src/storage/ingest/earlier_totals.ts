/**
 * Finds the running total to which a delta is added, if the owner's head lacks it. The total may be in a
 * block, on a former owner, or in the shard that had the series before its job's placement changed.
 * src/storage/tsdb/shard/write/delta_totals.ts does the adding.
 */
import { type Clock, CodedError, type Logger } from '../../lib/base/index.ts';
import {
  deltaStartTime,
  type KnownGap,
  type Labels,
  pointsOf,
  type SeriesColumns,
  seriesOfPoints,
  unitePoints,
  type WriteBatch,
} from '../../lib/model/index.ts';
import { actorErrorCodes, type ClusterView } from '../shards/index.ts';
import { type AppendOutcome, SampleVerdict, type ShardReader, totalIdleMsMax } from '../tsdb/index.ts';
import { Placer } from './batch_split.ts';
import { ContinuedTotals } from './continued_totals.ts';
import type { SeriesRange, StoredSamples } from './stored_samples.ts';

/** How long deltas wait for a handoff, since the former owner may still be adding to the totals. Below the route deadline. */
const handoffWaitMs = 10_000;
/** How long deltas are refused while a node that may have their totals is unreachable. Long enough for a restart. */
const outageWaitMs = 60_000;
/** Incomplete reads that are further apart belong to different outages. */
const outageGapMs = 10 * 60_000;
const warningIntervalMs = 60_000;
const endOfTimeMs = Number.MAX_SAFE_INTEGER;

/** Its labels are decoded on demand: a total that the head has needs none. */
class Needed implements SeriesRange {
  /** The index of the series' oldest delta in the batch. */
  at: number;
  toMs: number = Number.NEGATIVE_INFINITY;
  readonly #batch: WriteBatch;
  #labels: Labels | undefined;

  constructor(batch: WriteBatch, at: number) {
    this.#batch = batch;
    this.at = at;
  }

  get fromMs(): number {
    return (this.#batch.timestamps[this.at] as number) - totalIdleMsMax;
  }

  get labels(): Labels {
    this.#labels ??= this.#batch.series.at(this.#batch.refs[this.at] as number) as Labels;
    return this.#labels;
  }
}

export interface TotalsDeps {
  readonly reportGap: (gap: KnownGap) => void;
  /** Resolves with whether the worker's table was current a moment ago. */
  readonly isTableCurrent: () => Promise<boolean>;
}

export class EarlierTotals {
  readonly #view: ClusterView;
  readonly #stored: StoredSamples;
  readonly #writeNothing: (shard: number) => Promise<unknown>;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #deps: TotalsDeps;
  readonly #continued = new WeakMap<ShardReader, { term: string; totals: ContinuedTotals }>();
  /** For each term, the series that have continued without a dead node's totals. */
  readonly #forked = new WeakMap<ContinuedTotals, ContinuedTotals>();
  #outage: { readonly sinceMs: number; lastMs: number } | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #fence: { readonly placedSince: number; readonly passed: Promise<unknown> } | undefined;

  constructor(
    view: ClusterView,
    stored: StoredSamples,
    writeNothing: (shard: number) => Promise<unknown>,
    { clock, log, ...deps }: TotalsDeps & { readonly clock: Clock; readonly log: Logger },
  ) {
    this.#deps = deps;
    this.#clock = clock;
    this.#log = log;
    this.#view = view;
    this.#stored = stored;
    this.#writeNothing = writeNothing;
  }

  /** Calls `append` with the earlier totals, by the series' place in the batch. Rejects with CodedError. */
  async append(
    store: ShardReader,
    batch: WriteBatch,
    append: (earlier: ReadonlyMap<number, SeriesColumns>) => Promise<AppendOutcome>,
  ): Promise<AppendOutcome> {
    const { shard } = store;
    const term = this.#termOf(shard);
    // An owner that was suspended has missed deltas. Its outdated totals would later be handed off, even
    // though the write is never acknowledged.
    if (this.#view.hasQuorum && !(await this.#deps.isTableCurrent()))
      throw unavailable('the shard table may be out of date');
    if (this.#view.hasQuorum && this.#view.isUnverified(shard))
      throw unavailable(`the totals of shard ${shard} are not verified yet`);
    if (this.#view.awaitsHandoff(shard, handoffWaitMs))
      throw unavailable(`the totals of shard ${shard} are being handed off`);
    const ranges = rangesOf(batch, this.#clock.nowMs());
    const continued = this.#continuedIn(store, term);
    const placer = new Placer(this.#view.table);
    if (ranges.some((range) => this.#stored.hasMoved(range) && placer.shardOf(range.labels) !== shard))
      throw unavailable('the deltas were routed by former placement rules');
    const needed = ranges.filter((range) => {
      const timeMs = batch.timestamps[range.at] as number;
      // Recognizing a retried delta needs the preceding total, which may have left the head.
      if (timeMs <= (store.bySeries.newestMs(batch, range.at) ?? timeMs)) return true;
      return (
        this.#stored.mayBeElsewhere(shard, range) && timeMs <= (continued.sinceMs(range.labels) ?? timeMs)
      );
    });
    const earlier = needed.length === 0 ? new Map() : await this.#read(store, batch, needed, continued);
    const forks = this.#forksOf(store, batch, ranges, continued);
    const outcome = await append(earlier);
    this.#warn(batch, forks);
    if (this.#view.isProvisional) this.#noteApart(batch, ranges);
    for (const { at, labels } of forks)
      this.#forked.get(continued)?.note(labels, batch.timestamps[at] as number);
    for (const range of needed) {
      const isAdded = (outcome.verdicts?.[range.at] ?? SampleVerdict.ok) === SampleVerdict.ok;
      if (!isAdded || range.toMs < endOfTimeMs || !this.#stored.mayBeElsewhere(shard, range)) continue;
      const timeMs = batch.timestamps[range.at] as number;
      // A retry may have stored an older total only.
      if (timeMs >= (earlier.get(batch.refs[range.at])?.timestamps.at(-1) ?? timeMs))
        continued.note(range.labels, timeMs);
    }
    return outcome;
  }

  /**
   * Returns the series that now continue for the first time without a dead node's totals. That node may never
   * return, so deltas do not wait for its handoff.
   */
  #forksOf(
    store: ShardReader,
    batch: WriteBatch,
    ranges: readonly Needed[],
    continued: ContinuedTotals,
  ): readonly Needed[] {
    const view = this.#view;
    if (view.table.shards[store.shard]?.holders.every((nodeId) => view.isLive(nodeId)) !== false) return [];
    const forked = this.#forked.get(continued) ?? new ContinuedTotals(store.bySeries);
    this.#forked.set(continued, forked);
    // Without a quorum, the table lists a handoff from every unreachable replica, although this one may have everything.
    return ranges.filter(({ at, labels }) =>
      view.isProvisional
        ? store.bySeries.newestMs(batch, at) === undefined
        : forked.sinceMs(labels) === undefined,
    );
  }

  /** While this stays the same, no other worker adds to the totals of the shard's series. */
  #termOf(shard: number): string {
    return `${this.#view.sampleEpoch(shard)} ${this.#view.placedSince}`;
  }

  #continuedIn(store: ShardReader, term: string): ContinuedTotals {
    const known = this.#continued.get(store);
    if (known?.term === term) return known.totals;
    const totals = new ContinuedTotals(store.bySeries);
    this.#continued.set(store, { term, totals });
    return totals;
  }

  async #read(
    store: ShardReader,
    batch: WriteBatch,
    needed: readonly Needed[],
    continued: ContinuedTotals,
  ): Promise<Map<number, SeriesColumns>> {
    if (needed.some((range) => this.#stored.hasMoved(range))) await this.#fenceFormerShards();
    const earlier = new Map<number, SeriesColumns>();
    const unread: Needed[] = [];
    const read = async (range: Needed): Promise<void> => {
      const { labels, toMs } = range;
      const { samples, isIncomplete } = await this.#stored.read(store, range);
      // Even a total that was found may be outdated, if the series has moved away and back.
      if (isIncomplete && continued.sinceMs(labels) === undefined) {
        this.#refuseForAWhile(labels);
        unread.push(range);
      }
      // An old total in the head would hide a newer one in this shard's blocks.
      const later = toMs < endOfTimeMs ? await store.bySeries.samples(labels, toMs, endOfTimeMs) : undefined;
      const totals =
        samples && later
          ? seriesOfPoints(labels, unitePoints(pointsOf(samples), pointsOf(later)))
          : (samples ?? later);
      if (totals !== undefined) earlier.set(batch.refs[range.at] as number, totals);
    };
    await Promise.all(needed.map(read));
    this.#warn(batch, unread);
    return earlier;
  }

  #refuseForAWhile(labels: Labels): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#outage === undefined || nowMs - this.#outage.lastMs > outageGapMs)
      this.#outage = { sinceMs: nowMs, lastMs: nowMs };
    this.#outage.lastMs = nowMs;
    if (nowMs - this.#outage.sinceMs < outageWaitMs)
      throw unavailable(`a node that may have the total of ${labels} is unreachable`);
  }

  /** Nodes that are unreachable, but running, may be adding other deltas to the same totals. */
  #noteApart(batch: WriteBatch, ranges: readonly Needed[]): void {
    const nodes = [...(this.#view.state.disks?.keys() ?? [])].filter((id) => !this.#view.isLive(id)).sort();
    if (nodes.length > 0) this.#deps.reportGap({ ...gapOf(batch, ranges), nodes });
  }

  /** Reports a gap for the series whose totals continue without those of an unreachable node. */
  #warn(batch: WriteBatch, ranges: readonly Needed[]): void {
    const labels = ranges[0]?.labels;
    if (labels === undefined) return;
    this.#deps.reportGap(gapOf(batch, ranges));
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#warnedMs < warningIntervalMs) return;
    this.#warnedMs = nowMs;
    this.#log.warn(
      { series: `${labels}` },
      'Failed to read OTLP delta totals from an unreachable node; the totals may start again',
    );
  }

  /** An owner accepts an empty write once it has this node's placement rules. From then on it refuses misplaced deltas. */
  #fenceFormerShards(): Promise<unknown> {
    const { placedSince, table } = this.#view;
    if (this.#fence?.placedSince !== placedSince) {
      const passed = Promise.all(table.shards.map((_, shard) => this.#writeNothing(shard)));
      this.#fence = { placedSince, passed };
      passed.catch(() => {
        this.#fence = undefined;
      });
    }
    return this.#fence.passed;
  }
}

function gapOf({ timestamps }: WriteBatch, ranges: readonly Needed[]): KnownGap {
  const times = ranges.map(({ at }) => timestamps[at] as number).sort((a, b) => a - b);
  const series = ranges.map(({ labels }) => labels.toRecord());
  return { cause: 'total_restarted', fromMs: times[0] as number, toMs: times.at(-1) as number, series };
}

const unavailable = (reason: string): CodedError => new CodedError(actorErrorCodes.unavailable, reason);

/** A series whose deltas are all old needs only the totals near them. */
function rangesOf(batch: WriteBatch, nowMs: number): Needed[] {
  const { refs, timestamps, startTimes } = batch;
  const ranges = new Map<number, Needed>();
  for (let at = 0; at < refs.length; at++) {
    if (startTimes?.[at] !== deltaStartTime) continue;
    const timeMs = timestamps[at] as number;
    const range = ranges.get(refs[at] as number) ?? new Needed(batch, at);
    const reachMs = timeMs + totalIdleMsMax;
    range.toMs = Math.max(range.toMs, reachMs < nowMs ? reachMs : endOfTimeMs);
    if (timeMs <= (timestamps[range.at] as number)) range.at = at;
    ranges.set(refs[at] as number, range);
  }
  return [...ranges.values()];
}
