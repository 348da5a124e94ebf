/**
 * Finds the totals that deltas continue where the owner's head lacks them: in a block, on a former owner, or in the shard
 * that the series was in before its job's placement changed. src/storage/tsdb/shard/delta_totals.ts adds them up.
 */
import { CodedError } from '../../lib/base/index.ts';
import { deltaStartTime, type Labels, type SeriesColumns, type WriteBatch } from '../../lib/model/index.ts';
import { actorErrorCodes, type ClusterView } from '../shards/index.ts';
import { type AppendOutcome, SampleVerdict, type ShardReader, totalIdleMsMax } from '../tsdb/index.ts';
import { Placer } from './batch_split.ts';
import type { SeriesRange, StoredSamples } from './stored_samples.ts';

/** How long deltas wait for a handoff, since the former owner may still be adding to the totals. Below the route deadline. */
const handoffWaitMs = 10_000;
/** Beyond this many series, `#continued` starts again, which costs one more read of each. */
const continuedMax = 200_000;

/** `at` is the place of the series' oldest delta in the batch. */
type Needed = SeriesRange & { readonly at: number };

export class EarlierTotals {
  readonly #view: ClusterView;
  readonly #stored: StoredSamples;
  readonly #writeNothing: (shard: number) => Promise<unknown>;
  /** For series with totals elsewhere: the time from which this worker's head has the newest. */
  readonly #continued = new Map<string, number>();
  #fence: { readonly placedSince: number; readonly passed: Promise<unknown> } | undefined;

  constructor(view: ClusterView, stored: StoredSamples, writeNothing: (shard: number) => Promise<unknown>) {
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
    if (this.#view.awaitsHandoff(shard, handoffWaitMs))
      throw unavailable(`the totals of shard ${shard} are being handed off`);
    const term = this.#termOf(shard);
    const ranges = rangesOf(batch);
    const placer = new Placer(this.#view.table);
    if (ranges.some((range) => this.#stored.hasMoved(range) && placer.shardOf(range.labels) !== shard))
      throw unavailable('the deltas were routed by former placement rules');
    const needed = ranges.filter((range) => {
      const timeMs = batch.timestamps[range.at] as number;
      // A retry is recognized by the total before it, which may have left the head.
      if (timeMs <= (store.bySeries.newestMs(range.labels) ?? timeMs)) return true;
      return (
        this.#stored.mayBeElsewhere(shard, range) &&
        timeMs <= (this.#continued.get(term + range.labels.key()) ?? timeMs)
      );
    });
    const earlier = needed.length === 0 ? new Map() : await this.#read(store, batch, needed);
    if (this.#termOf(shard) !== term)
      throw unavailable(`the owner or the series of shard ${shard} have changed`);
    const outcome = await append(earlier);
    if (this.#continued.size > continuedMax) this.#continued.clear();
    for (const range of needed) {
      const isAdded = (outcome.verdicts?.[range.at] ?? SampleVerdict.ok) === SampleVerdict.ok;
      if (!isAdded || !this.#stored.mayBeElsewhere(shard, range)) continue;
      const timeMs = batch.timestamps[range.at] as number;
      // A retry may have stored an older total only.
      if (timeMs >= (earlier.get(batch.refs[range.at])?.timestamps.at(-1) ?? timeMs))
        this.#continued.set(term + range.labels.key(), timeMs);
    }
    return outcome;
  }

  /** While this stays the same, no other worker adds to the totals of the shard's series. */
  #termOf(shard: number): string {
    return `${this.#view.sampleEpoch(shard)} ${this.#view.placedSince} `;
  }

  async #read(
    store: ShardReader,
    { refs }: WriteBatch,
    needed: readonly Needed[],
  ): Promise<Map<number, SeriesColumns>> {
    if (needed.some((range) => this.#stored.hasMoved(range))) await this.#fenceFormerShards();
    const earlier = new Map<number, SeriesColumns>();
    const read = async (range: Needed): Promise<void> => {
      const totals = await this.#stored.read(store, range);
      if (totals !== undefined) earlier.set(refs[range.at] as number, totals);
    };
    await Promise.all(needed.map(read));
    return earlier;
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

const unavailable = (reason: string): CodedError => new CodedError(actorErrorCodes.unavailable, reason);

function rangesOf({ series, refs, timestamps, startTimes }: WriteBatch): Needed[] {
  const ranges = new Map<number, Needed>();
  for (const [at, ref] of refs.entries()) {
    const fromMs = (timestamps[at] as number) - totalIdleMsMax;
    if (startTimes?.[at] === deltaStartTime && fromMs <= (ranges.get(ref)?.fromMs ?? fromMs))
      ranges.set(ref, { at, labels: series.at(ref) as Labels, fromMs, toMs: Number.MAX_SAFE_INTEGER });
  }
  return [...ranges.values()];
}
