/**
 * Splits a batch among the shards of its series. Repeating senders pass the same `series` array, so the split is
 * cached by it: an unsplit batch costs one lookup, and the parts of a split one reuse their arrays, with the store's
 * references in them. Metadata has no series, so it goes to the shard of its metric name.
 */

import type { ShardTable } from '../../cluster/index.ts';
import { atOnce, endsStep, type Steps } from '../../lib/base/index.ts';
import {
  type BatchMetadata,
  type ColumnMemory,
  ColumnPool,
  hashMod,
  type LabelSets,
  type Labels,
  metricNameLabel,
  NumberedLabelSets,
  placementShard,
  type SeriesPlacement,
  type WriteBatch,
  xxHash64Words,
} from '../../lib/model/index.ts';

export interface BatchPart {
  readonly shard: number;
  readonly batch: WriteBatch;
}

/** Which series of a batch one shard has. */
interface PartPlan {
  readonly shard: number;
  readonly series: LabelSets;
  readonly storeRefs: Int32Array;
  /** The indexes of the part's series in the batch. */
  readonly places: Uint32Array;
}

interface SplitPlan {
  /** The number of shards, and the table version of the placement rules, that the plan was made for. */
  readonly shards: number;
  readonly since: number;
  /** The shard that has all series; the columns are empty then. */
  readonly only: number | undefined;
  readonly parts: readonly PartPlan[];
  /** Per series of the batch: its part, and its place there. */
  readonly partOf: Uint32Array;
  readonly placeIn: Uint32Array;
  /** 1 for each series whose shard is not the one for which its sender caches a reference. Undefined if there is none. */
  readonly away: Uint8Array | undefined;
}

/** The verdict of a sample whose shard gave none. */
export const noVerdict = 0xff;

export class BatchSplitter {
  readonly #plans = new WeakMap<LabelSets, SplitPlan>();
  readonly #pool = new ColumnPool();
  /** By the parts of a divided batch. A later batch of the same series may replace the cached plan while they are under way. */
  readonly #divided = new WeakMap<
    readonly BatchPart[],
    { readonly plan: SplitPlan; readonly memory: ColumnMemory }
  >();

  /**
   * One part per shard; the batch itself where all of it belongs to one, which is the rule for a scrape. Of the parts with
   * samples, that of the last series comes last.
   */
  split(batch: WriteBatch, table: ShardTable): readonly BatchPart[] {
    return this.#partsBy(batch, this.#knownPlan(batch, table) ?? atOnce(this.#plan(batch, table)));
  }

  /** The same for a batch of any length. */
  *splitInSteps(batch: WriteBatch, table: ShardTable): Steps<readonly BatchPart[]> {
    return this.#partsBy(batch, this.#knownPlan(batch, table) ?? (yield* this.#plan(batch, table)));
  }

  /** Lets the next split reuse the columns of these parts. They must not be read afterwards. */
  release(parts: readonly BatchPart[]): void {
    const memory = this.#divided.get(parts)?.memory;
    this.#divided.delete(parts);
    if (memory !== undefined) this.#pool.give(memory);
  }

  /** Call this last. A plan refers to its key, so only a full garbage collection would free it. */
  end({ series }: WriteBatch): void {
    if (series.isTransient === true) this.#plans.delete(series);
  }

  #partsBy(batch: WriteBatch, plan: SplitPlan): readonly BatchPart[] {
    if (plan.only !== undefined)
      return withMetadata([{ shard: plan.only, batch }], batch.metadata, plan.shards);
    const memory = this.#pool.take(batch.refs.length);
    const parts = withMetadata(partsOf(batch, plan, memory), batch.metadata, plan.shards);
    this.#divided.set(parts, { plan, memory });
    return parts;
  }

  /**
   * Copies the references that the stores wrote into the parts back to the batch, whose sender may cache them. A
   * reference may mean another series in another store, so the sender only gets those of the shards that it expects.
   */
  noteStoreRefs({ series, storeRefs }: WriteBatch): void {
    const plan = this.#plans.get(series);
    if (storeRefs === undefined || plan === undefined) return;
    for (const part of plan.parts) {
      for (let i = 0; i < part.places.length; i++) {
        const storeRef = part.storeRefs[i] as number;
        const place = part.places[i] as number;
        if (plan.away?.[place] !== 1 && storeRef !== -1) storeRefs[place] = storeRef;
      }
    }
  }

  /**
   * The parts' verdicts by the samples' positions in the batch; `of` gives those of a shard, undefined when all are ok.
   * Call it before `release`.
   */
  mergeVerdicts(
    batch: WriteBatch,
    parts: readonly BatchPart[],
    of: (shard: number) => Uint8Array | undefined,
  ): Uint8Array {
    const plan = this.#divided.get(parts)?.plan;
    const merged = new Uint8Array(batch.refs.length);
    // The first part is the whole batch, and any others have only metadata.
    if (plan === undefined) return of((parts[0] as BatchPart).shard) ?? merged;
    const verdicts = plan.parts.map(({ shard }) => of(shard));
    const next = new Uint32Array(plan.parts.length);
    for (let i = 0; i < merged.length; i++) {
      const part = plan.partOf[batch.refs[i] as number] as number;
      const given = verdicts[part];
      const at = next[part] as number;
      next[part] = at + 1;
      if (given !== undefined) merged[i] = given[at] as number;
    }
    return merged;
  }

  #knownPlan({ series }: WriteBatch, table: ShardTable): SplitPlan | undefined {
    const known = this.#plans.get(series);
    return known !== undefined && isPlacementOf(known, table) ? known : undefined;
  }

  *#plan(batch: WriteBatch, table: ShardTable): Steps<SplitPlan> {
    const plan = yield* planOf(batch, table);
    this.#plans.set(batch.series, plan);
    return plan;
  }
}

export const isPlacementOf = (
  { shards, since }: Pick<SeriesPlacement, 'shards' | 'since'>,
  table: ShardTable,
): boolean => shards === table.shards.length && since === (table.placement?.since ?? 0);

interface Placed extends Pick<SplitPlan, 'away'> {
  /** By series. */
  readonly shardOf: Int32Array;
}

/** A sender that caches no shards has the references of its targets' shards. */
function* placeByLabels(series: LabelSets, table: ShardTable): Steps<Placed> {
  const placer = new Placer(table);
  const shardOf = new Int32Array(series.length);
  // One that does has placed these series by a former table.
  let away = series.placed && new Uint8Array(series.length).fill(1);
  for (let at = 0; at < shardOf.length; at++) {
    shardOf[at] = placer.shardOf(series.at(at) as Labels);
    if (shardOf[at] !== placer.home) {
      away ??= new Uint8Array(series.length);
      away[at] = 1;
    }
    if (endsStep(at)) yield;
  }
  return { shardOf, away };
}

function* planOf({ series, storeRefs }: WriteBatch, table: ShardTable): Steps<SplitPlan> {
  const { placed } = series;
  const isPlaced = placed !== undefined && isPlacementOf(placed.by, table);
  const { shardOf, away } = isPlaced
    ? { shardOf: placed.shards, away: undefined }
    : yield* placeByLabels(series, table);
  const ground = { shards: table.shards.length, since: table.placement?.since ?? 0, away };
  const sizes = sizesOf(shardOf);
  if (sizes.size === 1 && away === undefined) return { ...ground, only: shardOf[0], ...undivided };
  return { ...ground, only: undefined, ...divided(series, storeRefs, { shardOf, away }, sizes) };
}

/** The number of series by shard. The shard of the last series comes last. */
function sizesOf(shardOf: Int32Array): Map<number, number> {
  const sizes = new Map<number, number>();
  for (let from = 0, to = 0; from < shardOf.length; from = to) {
    const shard = shardOf[from] as number;
    while (to < shardOf.length && shardOf[to] === shard) to++;
    const size = (sizes.get(shard) ?? 0) + to - from;
    if (to === shardOf.length) sizes.delete(shard);
    sizes.set(shard, size);
  }
  return sizes;
}

/** Sorts the series by part, in one allocation. */
function divided(
  series: LabelSets,
  storeRefs: Int32Array | undefined,
  { shardOf, away }: Placed,
  sizes: ReadonlyMap<number, number>,
): Pick<SplitPlan, 'parts' | 'partOf' | 'placeIn'> {
  const { length } = shardOf;
  const memory = new ArrayBuffer(length * 16);
  const column = (index: number): Uint32Array => new Uint32Array(memory, index * length * 4, length);
  const [partOf, placeIn, allPlaces] = [column(0), column(1), column(2)];
  const allRefs = new Int32Array(memory, length * 12);
  const labelsAt = (place: number): Labels => series.at(place) as Labels;
  const parts: PartPlan[] = [];
  const partOfShard: number[] = [];
  const begins = [0];
  for (const [shard, size] of sizes) {
    const begin = begins[parts.length] as number;
    const places = allPlaces.subarray(begin, begin + size);
    partOfShard[shard] = parts.length;
    begins.push(begin + size);
    const ownSeries = new NumberedLabelSets(places, labelsAt);
    parts.push({ shard, series: ownSeries, storeRefs: allRefs.subarray(begin, begin + size), places });
  }
  const next = begins.slice();
  for (let of = 0; of < length; of++) {
    const part = partOfShard[shardOf[of] as number] as number;
    const at = next[part] as number;
    next[part] = at + 1;
    partOf[of] = part;
    placeIn[of] = at - (begins[part] as number);
    allPlaces[at] = of;
    allRefs[at] = storeRefs === undefined || away?.[of] === 1 ? -1 : (storeRefs[of] as number);
  }
  return { parts, partOf, placeIn };
}

const undivided = { parts: [], partOf: new Uint32Array(0), placeIn: new Uint32Array(0) };

export class Placer implements SeriesPlacement {
  readonly shards: number;
  readonly since: number;
  readonly #rules: ReadonlyMap<string, readonly string[]>;
  #job = '';
  #instance = '';
  #ofRule: readonly string[] | undefined;
  /** The target's shard for the last placed series, where it would be without rules. */
  home = 0;

  constructor({ shards, placement }: ShardTable) {
    this.shards = shards.length;
    this.since = placement?.since ?? 0;
    this.#rules = new Map(placement?.jobs.map(({ job, labels }) => [job, labels]));
  }

  shardOf(labels: Labels): number {
    const instance = labels.get('instance');
    const job = labels.get('job');
    // Adjacent series usually come from one target.
    if (instance === '' || instance !== this.#instance || job !== this.#job) {
      this.#instance = instance;
      this.#job = job;
      this.#ofRule = this.#rules.get(job);
      this.home = placementShard(labels, this.shards);
    }
    return this.#ofRule === undefined ? this.home : placementShard(labels, this.shards, this.#ofRule);
  }
}

/** The parts that have samples or exemplars. Their columns lie side by side in the same memory: many small pieces cost more. */
function partsOf(batch: WriteBatch, plan: SplitPlan, memory: ColumnMemory): BatchPart[] {
  const begins = beginsOf(batch.refs, plan);
  const columns = columnsOf(batch, plan, begins.slice(), memory);
  const exemplars = Map.groupBy(batch.exemplars ?? [], ({ ref }) => plan.partOf[ref]);
  return plan.parts.flatMap(({ shard, series, storeRefs }, part) => {
    const [from, to] = [begins[part] as number, begins[part + 1] as number];
    const own = exemplars.get(part);
    if (from === to && own === undefined) return [];
    const histograms = columns.sources && batch.histograms?.pick(columns.sources.subarray(from, to));
    const ofPart: WriteBatch = {
      series,
      storeRefs,
      refs: columns.refs.subarray(from, to),
      timestamps: columns.timestamps.subarray(from, to),
      values: columns.values.subarray(from, to),
      ...(histograms === undefined ? {} : { histograms }),
      ...(columns.startTimes === undefined ? {} : { startTimes: columns.startTimes.subarray(from, to) }),
      ...(own === undefined
        ? {}
        : {
            exemplars: own.map(({ ref, labels, value, timestampMs }) => ({
              ref: plan.placeIn[ref] as number,
              labels,
              value,
              timestampMs,
            })),
          }),
    };
    return [{ shard, batch: ofPart }];
  });
}

/** The offset of each part's samples, followed by the end of the last part. */
function beginsOf(refs: Uint32Array, { parts, partOf }: SplitPlan): Uint32Array {
  const begins = new Uint32Array(parts.length + 1);
  for (let i = 0; i < refs.length; i++) {
    const behind = (partOf[refs[i] as number] as number) + 1;
    begins[behind] = (begins[behind] as number) + 1;
  }
  for (let part = 0; part < parts.length; part++)
    begins[part + 1] = (begins[part + 1] as number) + (begins[part] as number);
  return begins;
}

/** Orders the samples by part. `next` has the offset of each part, and is overwritten. */
function columnsOf(
  batch: WriteBatch,
  { partOf, placeIn }: SplitPlan,
  next: Uint32Array,
  { refs, timestamps, values }: ColumnMemory,
): ColumnMemory & {
  /** Each sample's position in the batch, if that has histograms. */
  sources: Uint32Array | undefined;
  startTimes: Float64Array | undefined;
} {
  const { refs: sentRefs, timestamps: sentTimes } = batch;
  const count = sentRefs.length;
  const sources = batch.histograms && new Uint32Array(count);
  const startTimes = batch.startTimes && new Float64Array(count);
  // Values move as words, so that no bit changes.
  const from = new Int32Array(batch.values.buffer, batch.values.byteOffset, count * 2);
  const to = new Int32Array(values.buffer);
  for (let i = 0; i < count; i++) {
    const ref = sentRefs[i] as number;
    const part = partOf[ref] as number;
    const place = next[part] as number;
    next[part] = place + 1;
    refs[place] = placeIn[ref] as number;
    timestamps[place] = sentTimes[i] as number;
    to[place * 2] = from[i * 2] as number;
    to[place * 2 + 1] = from[i * 2 + 1] as number;
    if (sources !== undefined) sources[place] = i;
    if (startTimes !== undefined) startTimes[place] = batch.startTimes?.[i] ?? 0;
  }
  return { refs, timestamps, values, sources, startTimes };
}

export const metadataShard = ({ metric }: BatchMetadata, shards: number): number =>
  hashMod(xxHash64Words([metricNameLabel, metric]), shards);

function withMetadata(
  parts: readonly BatchPart[],
  metadata: readonly BatchMetadata[] | undefined,
  shards: number,
): readonly BatchPart[] {
  if (metadata === undefined) return parts;
  const byShard = new Map<number, BatchMetadata[]>();
  for (const one of metadata) {
    const shard = metadataShard(one, shards);
    const sameShard = byShard.get(shard);
    if (sameShard === undefined) byShard.set(shard, [one]);
    else sameShard.push(one);
  }
  const joined = parts.map(({ shard, batch: { metadata: _, ...batch } }): BatchPart => {
    const own = byShard.get(shard);
    byShard.delete(shard);
    return { shard, batch: own === undefined ? batch : { ...batch, metadata: own } };
  });
  for (const [shard, own] of byShard) joined.push({ shard, batch: { ...noSamples, metadata: own } });
  return joined;
}

const noSamples: WriteBatch = {
  series: [],
  refs: new Uint32Array(0),
  timestamps: new Float64Array(0),
  values: new Float64Array(0),
};
