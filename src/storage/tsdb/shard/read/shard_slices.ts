/**
 * Cuts the series that a request selects in one shard into slices that are read one at a time. A slice is a range of
 * label sets, so a series is in the same slice in the head and in every block, and a slice's series share few pages.
 */
import { assert, endsStep, inSlices, type Pace, sortInSteps } from '../../../../lib/base/index.ts';
import { compareBytes, type Labels, type Matcher, metadataLabels } from '../../../../lib/model/index.ts';
import { type Block, selectionKey } from '../../block/block.ts';
import type { BlockSet } from '../../block/block_set.ts';
import { allOrdinals } from '../../block/index/ordinals.ts';
import type { SeriesQuery } from '../../label_query.ts';
import { type PinnedSeries, pickPinned } from '../../memory/head_reader.ts';
import type { HeadStore } from '../../memory/head_store.ts';

/** It outlasts flushes and compactions. All slices show the head as of the first cut, so no scrape is seen in part. */
export interface ShardSlice {
  /** For a selector that the shard was cut for. */
  ofHead(matchers: readonly Matcher[]): PinnedSeries;
  ordinals(block: Block, matchers: readonly Matcher[]): Promise<Uint32Array>;
}

export interface CutOptions {
  readonly pace: Pace;
  /** The slice to cut. Default: the whole shard. */
  readonly within?: ShardSlice | undefined;
  /** Series that differ only in their metadata labels stay together. Otherwise the slices are in label order. */
  readonly ignoresNames: boolean;
}

/** Finds the labels of pinned series by their places, or of a block's by their ordinals. */
type Describe = (ids: Uint32Array, take: (id: number, labels: Labels) => void) => Promise<void>;

const seriesOfSlice = 2048;
/** For a selection that has too many samples rather than too many series. */
const slicesMin = 4;
/** Series that are sampled to find each boundary. */
const sampledPerSlice = 16;
const goldenRatio = 0.618_033_988_75;

export class ShardSlicer {
  readonly #shard: number;
  readonly #head: HeadStore;
  readonly #blocks: BlockSet;

  constructor(shard: number, { head, blocks }: { readonly head: HeadStore; readonly blocks: BlockSet }) {
    this.#shard = shard;
    this.#head = head;
    this.#blocks = blocks;
  }

  /** At least the number of the head's series that pass the matchers. It takes no time per series. */
  candidateCount(matchers: readonly Matcher[]): number {
    return this.#head.reader.candidateCount(this.#shard, matchers);
  }

  /** False only if the shard has no such series in the range. Reads nothing. */
  mayMatch(matchers: readonly Matcher[], fromMs: number, toMs: number): boolean {
    return this.candidateCount(matchers) > 0 || this.#blocks.mayMatch(matchers, fromMs, toMs);
  }

  /** Gives one slice if the series cannot be separated. Throws BlockError. */
  async cut(
    queries: readonly SeriesQuery[],
    { pace, within, ignoresNames }: CutOptions,
  ): Promise<ShardSlice[]> {
    const selectors = [
      ...new Map(queries.map(({ matchers }) => [selectionKey(matchers), matchers])).values(),
    ];
    const fromMs = Math.min(...queries.map((query) => query.fromMs));
    const whole = within ?? (await this.#whole(selectors, fromMs, pace));
    const compare = ignoresNames ? compareWithoutMetadata : (a: Labels, b: Labels) => a.compare(b);
    const { sample, count } = await this.#sample(queries, whole, pace);
    const bounds = boundsOf(await inSlices(sortInSteps(sample, compare), pace), count, compare);
    if (bounds.length === 0) return [whole];
    const divide = async (ids: Uint32Array, describe: Describe): Promise<Uint32Array[]> => {
      const lists = Array.from({ length: bounds.length + 1 }, (): number[] => []);
      const find = sliceFinder(bounds, compare);
      await describe(ids, (id, labels) => lists[find(labels)]?.push(id));
      return lists.map((list) => new Uint32Array(list));
    };
    const ofHead = new Map<string, PinnedSeries[]>();
    for (const matchers of selectors) {
      const pinned = whole.ofHead(matchers);
      const { ids, describe } = this.#headSource(pinned, pace);
      ofHead.set(
        selectionKey(matchers),
        (await divide(ids, describe)).map((places) => pickPinned(pinned, places)),
      );
    }
    const ordinals = perBlock(async (block, matchers) =>
      divide(await whole.ordinals(block, matchers), describeBlock(block, pace)),
    );
    return Array.from({ length: bounds.length + 1 }, (_, i) => ({
      ofHead: (matchers) => ofSelector(ofHead, matchers)[i] as PinnedSeries,
      ordinals: async (block, matchers) => (await ordinals(block, matchers))[i] as Uint32Array,
    }));
  }

  async #whole(selectors: readonly (readonly Matcher[])[], fromMs: number, pace: Pace): Promise<ShardSlice> {
    const found = await inSlices(this.#head.reader.pin(this.#shard, selectors, fromMs), pace);
    const ofHead = new Map(
      selectors.map((matchers, i) => [selectionKey(matchers), found[i] as PinnedSeries]),
    );
    return {
      ofHead: (matchers) => ofSelector(ofHead, matchers),
      ordinals: perBlock(({ index }, matchers) => index.find(matchers, pace)),
    };
  }

  /** Some of the selected series, and the number of slices to aim for. */
  async #sample(
    queries: readonly SeriesQuery[],
    whole: ShardSlice,
    pace: Pace,
  ): Promise<{ sample: Labels[]; count: number }> {
    const fromMs = Math.min(...queries.map((query) => query.fromMs));
    const toMs = Math.max(...queries.map((query) => query.toMs));
    return this.#blocks.reading(fromMs, toMs, async ({ blocks }) => {
      const sources: { ids: Uint32Array; describe: Describe }[] = [];
      for (const { matchers, ...range } of queries) {
        sources.push(this.#headSource(whole.ofHead(matchers), pace));
        for (const block of blocks.filter((one) => one.overlaps(range.fromMs, range.toMs)))
          sources.push({ ids: await whole.ordinals(block, matchers), describe: describeBlock(block, pace) });
      }
      const count = sources.reduce(
        (most, { ids }) => Math.max(most, Math.ceil(ids.length / seriesOfSlice)),
        slicesMin,
      );
      const share = (count * sampledPerSlice) / sources.reduce((sum, { ids }) => sum + ids.length, 0);
      const sample: Labels[] = [];
      let phase = 0;
      // A fixed stride could pick the same series of every metric and block.
      const isSampled = (): boolean => {
        phase += phase + goldenRatio < 1 ? goldenRatio : goldenRatio - 1;
        return phase < share;
      };
      for (const { ids, describe } of sources)
        await describe(ids.filter(isSampled), (_, labels) => sample.push(labels));
      return { sample, count };
    });
  }

  #headSource({ refs }: PinnedSeries, pace: Pace): { ids: Uint32Array; describe: Describe } {
    const describe: Describe = async (places, take) => {
      for (let i = 0; i < places.length; i++) {
        const place = places[i] as number;
        const labels = this.#head.labelsOf(refs[place] as number);
        if (labels !== undefined) take(place, labels);
        if (endsStep(i) && pace.due) await pace.pause();
      }
    };
    return { ids: allOrdinals(refs.length), describe };
  }
}

function describeBlock({ index }: Block, pace: Pace): Describe {
  return async (ordinals, take) => {
    for await (const some of index.describeInBatches(ordinals, -Infinity, Infinity, pace))
      for (const { ordinal, labels } of some) take(ordinal, labels);
  };
}

function ofSelector<T>(bySelector: ReadonlyMap<string, T>, matchers: readonly Matcher[]): T {
  const found = bySelector.get(selectionKey(matchers));
  assert(found !== undefined, 'a slice is read with a selector that it was cut for');
  return found;
}

/** Calls `find` once for each block and selector. */
function perBlock<T>(find: (block: Block, matchers: readonly Matcher[]) => T): typeof find {
  const known = new Map<string, T>();
  return (block, matchers) => {
    const key = `${block.source.id} ${selectionKey(matchers)}`;
    if (!known.has(key)) known.set(key, find(block, matchers));
    return known.get(key) as T;
  };
}

type Compare = (a: Labels, b: Labels) => number;

/** The first label set of each slice but the first. Every slice has a sampled series, so each is smaller than the whole. */
function boundsOf(sorted: readonly Labels[], count: number, compare: Compare): Labels[] {
  const distinct = sorted.filter((one, i) => i === 0 || compare(sorted[i - 1] as Labels, one) !== 0);
  const stride = Math.ceil(distinct.length / count);
  return distinct.filter((_, i) => i > 0 && i % stride === 0);
}

/** Series that were created together often share a slice. After two in a row, that slice is tried before a search. */
function sliceFinder(bounds: readonly Labels[], compare: Compare): (labels: Labels) => number {
  let [last, repeats] = [0, false];
  const isInLast = (labels: Labels): boolean =>
    (last === 0 || compare(bounds[last - 1] as Labels, labels) <= 0) &&
    (last === bounds.length || compare(bounds[last] as Labels, labels) > 0);
  return (labels) => {
    const slice = repeats && isInLast(labels) ? last : sliceOf(labels, bounds, compare);
    repeats = slice === last;
    last = slice;
    return slice;
  };
}

function sliceOf(labels: Labels, bounds: readonly Labels[], compare: Compare): number {
  let low = 0;
  for (let high = bounds.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (compare(bounds[middle] as Labels, labels) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

const isMetadata = (name: string | undefined): boolean => name?.[0] === '_' && metadataLabels.has(name);

function compareWithoutMetadata({ flat: a }: Labels, { flat: b }: Labels): number {
  for (let i = 0, j = 0; ; i += 2, j += 2) {
    while (isMetadata(a[i])) i += 2;
    while (isMetadata(b[j])) j += 2;
    if (i === a.length || j === b.length) return a.length - i - (b.length - j);
    const order =
      compareBytes(a[i] as string, b[j] as string) || compareBytes(a[i + 1] as string, b[j + 1] as string);
    if (order !== 0) return order;
  }
}
