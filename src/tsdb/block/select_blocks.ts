/** Merges the series of several blocks of a shard, without deleted samples. */

import type { Labels, Matcher, PartMemory, SeriesColumns } from '../../model/index.ts';
import { type Block, type Selection, selectionKey } from './block.ts';
import { ColumnArena } from './column_arena.ts';
import { sortedBy } from './label_lists.ts';
import { blocksAtOnceMax } from './limits.ts';
import { mapAtOnce, mapPaced, type Pace } from './pace.ts';
import { comparePrecedence, mergeParts, type Precedence, type SeriesPart } from './series_part.ts';
import type { SharedFindings } from './shared_findings.ts';
import { covers, type Tombstone, withoutDeleted } from './tombstone.ts';

/** Columns from elsewhere that are merged as if they were a block written after all others. */
export interface Overlay {
  readonly epoch: number;
  readonly columns: readonly SeriesColumns[];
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
  const candidates = candidatesOf(all, key);
  if (candidates.length === 0 && overlays.length <= 1) return [...(overlay?.columns ?? [])];
  const selected = await mapAtOnce(candidates, blocksAtOnceMax, (block) =>
    block.select(selection, key, pace),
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
  return all.blocks.length > 0 && candidatesOf(all, selectionKey(matchers)).length > 0;
}

/** The blocks in which a series may pass the matchers of that key. */
export function candidatesOf(all: SharedFindings, key: string): readonly Block[] {
  if (all.known<true>(key) === true) return [];
  const candidates = all.blocks.filter((block) => !block.lacks(key));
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
    await pace.pause();
  }
  return left;
}

/** Each series of any layer once. */
async function mergeAll(
  layers: readonly Layer[],
  pace: Pace,
  memory: PartMemory | undefined,
): Promise<SeriesPart[]> {
  // Overlays of one epoch stay in their order.
  const ordered = [...layers].sort(comparePrecedence).map(({ parts }) => new LayerParts(parts));
  const merged: SeriesPart[] = [];
  const arena = new ColumnArena(memory);
  for (const [i, layer] of ordered.entries()) {
    const others = ordered.slice(i + 1);
    for (const part of layer.left) {
      const same = [part];
      for (const other of others) {
        const one = other.takeNext(part.labels) ?? (await other.take(part.labels, pace));
        if (one !== undefined) same.push(one);
      }
      merged.push(mergeParts(same, arena));
      // Mostly there is nothing to wait for, and waiting for that costs, too.
      const rest = pace.pause();
      if (rest !== undefined) await rest;
    }
  }
  return merged;
}

/**
 * The series of a layer, each to be taken once. Layers have mostly the same series, and those in one order: the one that is
 * looked for is the next, or else found by its key.
 */
class LayerParts {
  readonly #parts: readonly SeriesPart[];
  readonly #isTaken: Uint8Array;
  #next = 0;
  #places: ReadonlyMap<string, number> | undefined;

  constructor(parts: readonly SeriesPart[]) {
    this.#parts = parts;
    this.#isTaken = new Uint8Array(parts.length);
  }

  /** The next part, if it is that series'. */
  takeNext(labels: Labels): SeriesPart | undefined {
    if (this.#parts[this.#next]?.labels.equals(labels) !== true) return undefined;
    this.#isTaken[this.#next] = 1;
    return this.#parts[this.#next++];
  }

  /** The part of that series, wherever it is. */
  async take(labels: Labels, pace: Pace): Promise<SeriesPart | undefined> {
    this.#places ??= new Map(await mapPaced([...this.#parts.entries()], placeOf, pace));
    const place = this.#places.get(labels.key());
    if (place === undefined) return undefined;
    this.#next = place;
    return this.takeNext(labels);
  }

  /** Those that nobody has taken. */
  get left(): readonly SeriesPart[] {
    return this.#parts.filter((_, at) => this.#isTaken[at] === 0);
  }
}

function placeOf([at, { labels }]: [at: number, part: SeriesPart]): [key: string, at: number] {
  return [labels.key(), at];
}

function isFilled({ timestamps }: SeriesColumns): boolean {
  return timestamps.length > 0;
}

export function partOf(
  { labels, timestamps, values, histograms, startTimes }: SeriesColumns,
  from: Precedence,
): SeriesPart {
  return { labels, times: timestamps, values, from, epochs: undefined, histograms, startTimes };
}

export function columnsOf({ labels, times, values, histograms, startTimes }: SeriesPart): SeriesColumns {
  if (histograms === undefined && startTimes === undefined) return { labels, timestamps: times, values };
  return {
    ...{ labels, timestamps: times, values },
    ...(histograms === undefined ? {} : { histograms }),
    ...(startTimes === undefined ? {} : { startTimes }),
  };
}
