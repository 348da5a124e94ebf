/** Reads one group's series from the blocks of whole days, so that each sample comes once. A series comes once for its raw samples and once for its downsampled ones. */

import {
  type Block,
  Samples,
  type SeriesEntry,
  type TimeRange,
} from '../../../formats/prometheus_files/index.ts';
import { compareBytes, type Labels, type SeriesColumns } from '../../../lib/model/index.ts';
import { chunkPoints, downsampledColumns, type Point } from './downsampled.ts';
import { mergeReplicas } from './replicas.ts';
import type { Scope } from './scope.ts';

/** One block's selected series of one group, ordered by labels. */
export interface Run {
  readonly block: Block;
  /** The times to import, which matter for a downsampled block. */
  readonly ranges: readonly TimeRange[];
  readonly entries: Iterator<SeriesEntry, undefined>;
}

/** What one block has of a series. */
interface Piece extends Omit<Run, 'entries'> {
  readonly entry: SeriesEntry;
}

export class DayReader {
  readonly #scope: Scope;
  /** Buffers, one for each replica. */
  readonly #samples: Samples[] = [];

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Replicas are merged over `margined`, so that adjacent days agree at their border. */
  *read(runs: readonly Run[], range: TimeRange, margined: TimeRange): Generator<SeriesColumns> {
    const scope = this.#scope;
    // Oldest first, so that the samples of blocks that do not overlap need no sorting.
    const ordered = runs.toSorted((a, b) => a.block.meta.minTimeMs - b.block.meta.minTimeMs);
    // A replica label within the series puts its replicas far apart in the index.
    const apart = new Map<string, { labels: Labels; pieces: Piece[] }>();
    const byServer = Map.groupBy(ordered, ({ block }) =>
      scope.withoutReplica(block.meta.externalLabels).key(),
    );
    for (const server of byServer.values()) {
      for (const pieces of seriesOf(server)) {
        const { block, entry } = pieces[0] as Piece;
        const labels = scope.rewrite(scope.withoutReplica(block.labelsOf(entry)));
        if (scope.withoutReplica(entry.labels) === entry.labels) {
          yield* this.#columns(labels, pieces, range, margined);
          continue;
        }
        const series = apart.get(labels.key()) ?? { labels, pieces: [] };
        apart.set(labels.key(), series);
        series.pieces.push(...pieces);
      }
    }
    for (const { labels, pieces } of apart.values()) yield* this.#columns(labels, pieces, range, margined);
  }

  #columns(labels: Labels, pieces: readonly Piece[], range: TimeRange, margined: TimeRange): SeriesColumns[] {
    const { raw, downsampled } = Object.groupBy(pieces, ({ block }) =>
      block.meta.resolutionMs > 0 ? 'downsampled' : 'raw',
    );
    const samples = raw && this.#raw(labels, raw, range, margined);
    const rawTimes = samples?.timestamps ?? new Float64Array();
    const points = downsampled && downsampledColumns(labels, this.#candidates(downsampled), range, rawTimes);
    return [samples, points].filter((columns) => columns !== undefined);
  }

  #candidates(pieces: readonly Piece[]): Point[][] {
    const pointsOf = ({ block, entry, ranges }: Piece): Point[] =>
      block
        .readAggregates(entry, this.#scope.findings.onDamage)
        .flatMap((chunk) => chunkPoints(chunk, block.meta.resolutionMs))
        .filter(({ timeMs }) => ranges.some(({ minMs, maxMs }) => timeMs >= minMs && timeMs <= maxMs));
    return this.#replicasOf(pieces).flat().map(pointsOf);
  }

  #raw(
    labels: Labels,
    pieces: readonly Piece[],
    range: TimeRange,
    margined: TimeRange,
  ): SeriesColumns | undefined {
    const replicas = this.#replicasOf(pieces).map((own, number) => {
      const samples = this.#samples[number] ?? new Samples();
      this.#samples[number] = samples;
      samples.truncate(0);
      for (const { block, entry } of own) block.read(entry, margined, samples, this.#scope.findings.onDamage);
      samples.sort();
      return samples;
    });
    const merged = mergeReplicas(replicas);
    if (margined !== range) merged.restrict(0, range, []);
    return merged.length > 0 ? merged.columns(labels) : undefined;
  }

  /** Ordered by the replicas' names, so that every day prefers the same one. */
  #replicasOf(pieces: readonly Piece[]): (readonly Piece[])[] {
    const { replicaLabels } = this.#scope;
    if (replicaLabels.length === 0) return [pieces];
    const byName = Map.groupBy(pieces, ({ block, entry }) => {
      const labels = block.labelsOf(entry);
      return replicaLabels.map((name) => labels.get(name)).join('\n');
    });
    return [...byName].sort(([a], [b]) => compareBytes(a, b)).map(([, own]) => own);
  }
}

/** The entries of all runs that have equal labels, series by series. */
function* seriesOf(runs: readonly Run[]): Generator<Piece[]> {
  let heads = runs.map((run) => ({ ...run, entry: run.entries.next().value }));
  for (;;) {
    heads = heads.filter(({ entry }) => entry !== undefined);
    if (heads.length === 0) return;
    const labels = heads
      .map(({ entry }) => (entry as SeriesEntry).labels)
      .reduce((a, b) => (b.compare(a) < 0 ? b : a));
    const pieces: Piece[] = [];
    for (const head of heads) {
      if (head.entry?.labels.compare(labels) !== 0) continue;
      pieces.push({ block: head.block, ranges: head.ranges, entry: head.entry });
      head.entry = head.entries.next().value;
    }
    yield pieces;
  }
}
