/**
 * The sum and count of each series over a time range, from sums per block that stay in the block cache. Only whole numbers are
 * summed this way: their sum is exact in any order, so the result equals that of reading every sample.
 */

import type { Pace } from '../../../lib/base/index.ts';
import { isStaleNaN, type Labels, type SeriesColumns } from '../../../lib/model/index.ts';
import { type Block, type Selection, selectionKey } from './block.ts';
import { blocksAtOnceMax } from './limits.ts';
import { mapAtOnce } from './pace.ts';
import { candidatesOf, type Overlay, selectBlocks } from './select_blocks.ts';
import { SharedFindings } from './shared_findings.ts';
import { covers, type Tombstone } from './tombstone.ts';

interface Total {
  readonly labels: Labels;
  /** Without staleness markers. */
  readonly count: number;
  readonly sum: number;
  /** Of the absolute values. No partial sum is larger. */
  readonly magnitude: number;
}

/** Null where some sample is not a whole number. */
type Totals = readonly Total[] | null;

/** About what a total and its labels take in the cache. */
const totalBytes = 600;

export interface ReadOptions extends Pick<Selection, 'memory' | 'charge' | 'sampled'> {
  /** A downsampled series may come with a point on either side of the range, where an interval crosses its edge. */
  readonly takesNeighbours?: boolean | undefined;
  /** The reader can use a sum in place of a series' samples. */
  readonly takesTotals?: boolean | undefined;
}

/** One sample at `toMs` for each series, in no order (see `SeriesColumns.summedSamples`), or else the samples themselves. */
export const selectTotals: typeof selectBlocks = async (...query) =>
  (await exactTotals(...query)) ?? selectBlocks(...query);

async function exactTotals(
  all: SharedFindings,
  tombstones: readonly Tombstone[],
  selection: Selection & { readonly overlays: readonly Overlay[] },
  pace: Pace,
): Promise<SeriesColumns[] | undefined> {
  const { matchers, fromMs, toMs, overlays } = selection;
  const candidates = candidatesOf(all, selectionKey(matchers));
  if (candidates.some(({ header }) => header.resolutionMs !== undefined)) return undefined;
  const isWhole = (block: Block): boolean =>
    block.header.minTimeMs >= fromMs &&
    block.header.maxTimeMs <= toMs &&
    !tombstones.some((tombstone) => covers(tombstone, block.header)) &&
    !mayShareTimes(block, candidates, overlays);
  const { whole = [], other = [] } = Object.groupBy(candidates, (one) => (isWhole(one) ? 'whole' : 'other'));
  // One block first, so that a metric of fractions is not read twice.
  const [probe, ...more] = whole;
  if (probe === undefined) return undefined;
  const first = await blockTotals(probe, selection, pace);
  if (first === null) return undefined;
  const ofBlocks = await mapAtOnce(more, blocksAtOnceMax, (block) => blockTotals(block, selection, pace));
  if (ofBlocks.includes(null)) return undefined;
  const rest = await readTotals(selection, pace, (counted) =>
    selectBlocks(new SharedFindings(other), tombstones, { ...counted, overlays }, pace),
  );
  return rest === null ? undefined : joined([first, ...ofBlocks, rest], toMs, pace);
}

/** Of two samples with one timestamp only one counts. */
function mayShareTimes(block: Block, blocks: readonly Block[], overlays: readonly Overlay[]): boolean {
  const overlaps = ({ timestamps }: SeriesColumns): boolean =>
    timestamps.length > 0 && block.overlaps(timestamps[0] as number, timestamps.at(-1) as number);
  return (
    blocks.some((one) => one !== block && block.overlaps(one.header.minTimeMs, one.header.maxTimeMs)) ||
    overlays.some(({ columns }) => columns.some(overlaps))
  );
}

async function blockTotals(block: Block, selection: Selection, pace: Pace): Promise<Totals> {
  const key = selectionKey(selection.matchers);
  // No other key in the cache starts with this character.
  const name = `=${key}`;
  const known = block.source.known<Totals>(name);
  if (known !== undefined) return known;
  // Not read inside `derived`, which would make other queries fail at this one's memory limit.
  const value = await readTotals(selection, pace, (counted) => block.select(counted, key, pace));
  return block.source.derived(name, async () => ({ value, bytes: (value?.length ?? 0) * totalBytes }));
}

type Samples = Pick<SeriesColumns, 'labels' | 'values'> & { readonly histograms?: unknown };

/** The samples are garbage once they are summed, so they neither take the query's reusable memory nor stay charged to it. */
async function readTotals(
  selection: Selection,
  pace: Pace,
  read: (selection: Selection) => Promise<readonly Samples[]>,
): Promise<Totals> {
  let charged = 0;
  const charge = (bytes: number): void => {
    charged += bytes;
    selection.charge?.(bytes);
  };
  const series = await read({ ...selection, memory: undefined, charge });
  selection.charge?.(-charged);
  const totals: Total[] = [];
  for (const one of series) {
    const total = totalOf(one);
    if (total === undefined) return null;
    if (total.count > 0) totals.push(total);
    const rest = pace.pauseIfDue();
    if (rest !== undefined) await rest;
  }
  return totals;
}

function totalOf({ labels, values, histograms }: Samples): Total | undefined {
  if (histograms !== undefined) return undefined;
  let count = values.length;
  let sum = 0;
  let magnitude = 0;
  for (let i = 0, { length } = values; i < length; i++) {
    const value = values[i] as number;
    if (Math.floor(value) === value) {
      sum += value;
      magnitude += Math.abs(value);
    } else if (isStaleNaN(values, i)) count--;
    else return undefined;
  }
  return magnitude <= Number.MAX_SAFE_INTEGER ? { labels, count, sum, magnitude } : undefined;
}

async function joined(
  lists: readonly Totals[],
  timeMs: number,
  pace: Pace,
): Promise<SeriesColumns[] | undefined> {
  const bySeries = new Map<string, Total>();
  for (const totals of lists) {
    for (const total of totals ?? []) {
      const key = total.labels.key();
      const sum = added(total, bySeries.get(key));
      if (sum.magnitude > Number.MAX_SAFE_INTEGER) return undefined;
      bySeries.set(key, sum);
    }
    await pace.pauseIfDue();
  }
  const timestamps = Float64Array.of(timeMs);
  return Array.from(bySeries.values(), ({ labels, sum, count }) => ({
    labels,
    timestamps,
    values: Float64Array.of(sum),
    summedSamples: count,
  }));
}

function added(a: Total, b: Total | undefined): Total {
  if (b === undefined) return a;
  const { labels, count, sum, magnitude } = a;
  return { labels, count: count + b.count, sum: sum + b.sum, magnitude: magnitude + b.magnitude };
}
