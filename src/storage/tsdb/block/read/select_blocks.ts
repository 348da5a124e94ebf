/** Merges the series of several blocks of a shard, without deleted samples. */

import type { Pace } from '../../../../lib/base/index.ts';
import {
  type Labels,
  LabelsMap,
  type Matcher,
  type PartMemory,
  type SeriesColumns,
  seriesOfPoints,
} from '../../../../lib/model/index.ts';
import { type Block, type Selection, selectionKey } from '../block.ts';
import { covers, type Tombstone, withoutDeleted } from '../format/tombstone.ts';
import { blocksAtOnceMax } from '../limits.ts';
import { inTurn, mapAtOnce, mapPaced } from '../pace.ts';
import { ColumnArena } from './column_arena.ts';
import { sortedBy } from './label_lists.ts';
import { comparePrecedence, mergeParts, type Precedence, type SeriesPart } from './series_part.ts';
import type { SharedFindings } from './shared_findings.ts';

/** Columns from elsewhere that are merged as if they were a block written after all others. */
export interface Overlay {
  readonly epoch: number;
  readonly columns: readonly SeriesColumns[];
}

export interface ReadOptions
  extends Pick<Selection, 'memory' | 'charge' | 'sampled' | 'skipsBuckets' | 'slice'> {
  readonly pace?: Pace | undefined;
  /** A downsampled series may come with a point on either side of the range, where an interval crosses its edge. */
  readonly takesNeighbours?: boolean | undefined;
}

/** One list of parts to be merged with others. */
interface Layer {
  readonly epoch: number;
  readonly sequence: number;
  readonly parts: readonly SeriesPart[];
}

/** Sorted by labels, unless there is `memory`. */
export async function selectBlocks(
  all: SharedFindings,
  tombstones: readonly Tombstone[],
  selection: Selection & { readonly overlays: readonly Overlay[] },
  pace: Pace,
): Promise<SeriesColumns[]> {
  const { memory } = selection;
  const overlays = selection.overlays.filter(({ columns }) => columns.length > 0);
  const [overlay] = overlays;
  const key = selectionKey(selection.matchers);
  const candidates = candidatesOf(all, selection.matchers);
  if (candidates.length === 0 && overlays.length <= 1) return [...(overlay?.columns ?? [])];
  const selected = await mapAtOnce(candidates, blocksAtOnceMax, (block) =>
    inTurn(pace, () => block.select(selection, key, pace)),
  );
  const layers: Layer[] = [];
  for (const [i, block] of candidates.entries()) {
    const parts = selected[i] as SeriesPart[];
    const active = tombstones.filter((tombstone) => covers(tombstone, block.header));
    const { epoch, sequence } = block.header;
    layers.push({ epoch, sequence, parts: active.length === 0 ? parts : await cut(parts, active, pace) });
  }
  for (const { epoch, columns } of overlays) {
    const from = { epoch, sequence: Number.POSITIVE_INFINITY };
    const parts = await mapPaced(columns.filter(isFilled), (one) => partOf(one, from), pace);
    layers.push({ ...from, parts });
  }
  const filled = layers.filter(({ parts }) => parts.length > 0);
  const [only] = filled;
  const merged =
    filled.length === 1 && only !== undefined ? only.parts : await mergeAll(filled, pace, memory);
  const columns = await mapPaced(merged, columnsOf, pace);
  // A caller that reads part by part accepts series in any order.
  if (memory !== undefined) return columns;
  // The order of one block's series is the one asked for unless a label name sorts before that of the metric.
  return sortedBy(columns, (a, b) => a.labels.compare(b.labels), pace);
}

/** False if it is known without reading that no series of the blocks passes the matchers. */
export function mayMatch(all: SharedFindings, matchers: readonly Matcher[]): boolean {
  return all.blocks.length > 0 && candidatesOf(all, matchers).length > 0;
}

/** The blocks in which a series may pass the matchers. */
function candidatesOf(all: SharedFindings, matchers: readonly Matcher[]): readonly Block[] {
  const key = selectionKey(matchers);
  if (all.known<true>(key) === true) return [];
  const candidates = all.blocks.filter((block) => !block.lacks(matchers, key));
  if (candidates.length === 0 && all.blocks.length > 1) all.keep(key, { value: true, bytes: 0 });
  return candidates;
}

async function cut(
  parts: readonly SeriesPart[],
  tombstones: readonly Tombstone[],
  pace: Pace,
): Promise<SeriesPart[]> {
  const left: SeriesPart[] = [];
  const arena = new ColumnArena();
  for (const part of parts) {
    const one = withoutDeleted(part, tombstones, arena);
    if (one !== undefined) left.push(one);
    await pace.pauseIfDue();
  }
  return left;
}

/** Each series of any layer once, in time linear in the number of parts. */
async function mergeAll(
  layers: readonly Layer[],
  pace: Pace,
  memory: PartMemory | undefined,
): Promise<SeriesPart[]> {
  const series = new PartsBySeries();
  // Overlays of one epoch stay in their order.
  for (const { parts } of [...layers].sort(comparePrecedence)) {
    series.beginLayer();
    for (const part of parts) {
      series.add(part);
      // Mostly there is nothing to wait for, and waiting for that costs, too.
      const rest = pace.pauseIfDue();
      if (rest !== undefined) await rest;
    }
  }
  const arena = new ColumnArena(memory);
  return mapPaced(series.all, (same) => mergeParts(same, arena), pace);
}

/**
 * Layers have mostly the same series, and those in one order: a part belongs to the series after that of the previous part,
 * or else is found by its labels. They are hashed only once a layer differs.
 */
class PartsBySeries {
  readonly all: SeriesPart[][] = [];
  readonly #places = new LabelsMap<number>();
  #isFirstLayer = true;
  #next = 0;

  beginLayer(): void {
    this.#isFirstLayer = this.all.length === 0;
    this.#next = 0;
  }

  add(part: SeriesPart): void {
    const place = this.#placeOf(part.labels);
    const same = this.all[place];
    if (same === undefined) this.all.push([part]);
    else same.push(part);
    this.#next = place + 1;
  }

  /** The end of the list for a new series. */
  #placeOf(labels: Labels): number {
    if (this.#isFirstLayer || this.#labelsAt(this.#next)?.equals(labels) === true) return this.#next;
    for (let place = this.#places.size; place < this.all.length; place++) {
      this.#places.set(this.#labelsAt(place) as Labels, place);
    }
    return this.#places.get(labels) ?? this.all.length;
  }

  #labelsAt(place: number): Labels | undefined {
    return this.all[place]?.[0]?.labels;
  }
}

function isFilled({ timestamps }: SeriesColumns): boolean {
  return timestamps.length > 0;
}

export function partOf(
  { labels, timestamps, values, histograms, startTimes, summaries }: SeriesColumns,
  from: Precedence,
): SeriesPart {
  return { labels, times: timestamps, values, from, epochs: undefined, histograms, startTimes, summaries };
}

export function columnsOf(part: Omit<SeriesPart, 'from'>): SeriesColumns {
  return seriesOfPoints(part.labels, part);
}
