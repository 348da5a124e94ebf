/** Reads and folds the parts of a window that are not cached, on behalf of one query. */
import { inSlices, type Pace, type Steps } from '../../../lib/base/index.ts';
import { type FoldRequest, PartMemory, type SeriesColumns } from '../../../lib/model/index.ts';
import type { SelectOptions } from '../shard/shard_queries.ts';
import { type CachedWindows, edgeMs, type Piece, type WindowContents } from './cached_windows.ts';
import type { RangeVersion, RangeVersions } from './range_versions.ts';
import { edgeOf, foldsOf, joinFolds, type NumberedSeries } from './window_parts.ts';

export interface WindowQuery {
  readonly fromMs: number;
  readonly toMs: number;
  readonly fold: FoldRequest;
  readonly options: SelectOptions;
  readonly pace: Pace;
  /** Reads the selector's samples from the shard. */
  readonly select: (
    fromMs: number,
    toMs: number,
    options: SelectOptions,
  ) => SeriesColumns[] | Promise<SeriesColumns[]>;
}

/** Its methods resolve with undefined when they meet samples that cannot be folded. */
export class WindowReader {
  readonly #query: WindowQuery;
  readonly #cached: CachedWindows;
  readonly #versions: RangeVersions;
  /** Holds the samples of one piece at a time. */
  #memory: PartMemory | undefined;
  #chargedBytes = 0;

  constructor(query: WindowQuery, cached: CachedWindows, versions: RangeVersions) {
    this.#query = query;
    this.#cached = cached;
    this.#versions = versions;
  }

  /** The samples from `fromMs` to the end of the query's range. */
  tail(fromMs: number): Promise<NumberedSeries | undefined> {
    return this.#read(fromMs, this.#query.toMs + 1, this.#query.options.memory);
  }

  async contents({ fromMs, endMs }: RangeVersion): Promise<WindowContents | undefined> {
    const { fold, pace } = this.#query;
    const endAfter = (timeMs: number): number => Math.min(endMs, this.#versions.boundaryAfter(timeMs));
    const bodyMs = fromMs + edgeMs;
    let atMs = endAfter(bodyMs);
    // The edge and the rest of its block are in the same chunks.
    const oldest = await this.#reduce(fromMs, atMs, function* (read) {
      return { edge: yield* edgeOf(read, bodyMs), rest: yield* foldsOf(fold.kind, read, bodyMs) };
    });
    if (oldest === undefined) return undefined;
    const pieces: Piece[] = [];
    while (atMs < endMs) {
      const piece = await this.#piece(atMs, endAfter(atMs));
      if (piece === undefined) return undefined;
      pieces.push(piece);
      atMs = piece.version.endMs;
    }
    const joining = joinFolds(fold.kind, [oldest.rest, ...pieces], this.#cached.rows.labels.length);
    return { edge: oldest.edge, body: await inSlices(joining, pace), pieces };
  }

  /** Returns to the query's budget what was charged beyond `keptBytes`. */
  release(keptBytes = 0): void {
    this.#charge(keptBytes - this.#chargedBytes);
  }

  async #piece(fromMs: number, endMs: number): Promise<Piece | undefined> {
    const known = this.#cached.findPiece(fromMs, endMs);
    if (known?.version.endMs === endMs) return known;
    const { kind } = this.#query.fold;
    const { labels } = this.#cached.rows;
    const version = this.#versions.of(fromMs, endMs);
    const folded = await this.#reduce(known?.version.endMs ?? fromMs, endMs, function* (read) {
      const added = yield* foldsOf(kind, read, fromMs);
      return known === undefined ? added : yield* joinFolds(kind, [known, added], labels.length);
    });
    if (folded === undefined) return undefined;
    this.#charge(folded.folds.bytes);
    return { ...folded, version };
  }

  /** The samples are only valid, and charged to the query, until `reduce` returns. */
  async #reduce<T>(
    fromMs: number,
    endMs: number,
    reduce: (read: NumberedSeries) => Steps<T>,
  ): Promise<T | undefined> {
    const keptBytes = this.#chargedBytes;
    this.#memory ??= new PartMemory();
    this.#memory.reuse();
    const read = await this.#read(fromMs, endMs, this.#memory);
    const result = read && (await inSlices(reduce(read), this.#query.pace));
    this.release(keptBytes);
    return result;
  }

  async #read(
    fromMs: number,
    endMs: number,
    memory: PartMemory | undefined,
  ): Promise<NumberedSeries | undefined> {
    const { select, options, fold, pace } = this.#query;
    const series = await select(fromMs, endMs - 1, {
      ...options,
      memory,
      charge: this.#charge,
      takesNeighbours: true,
    });
    const isFoldable = ({ histograms, summaries, startTimes }: SeriesColumns): boolean =>
      histograms === undefined &&
      summaries === undefined &&
      (startTimes === undefined || !fold.usesStartTimes);
    if (!series.every(isFoldable)) return undefined;
    return { series, rows: await inSlices(this.#cached.rows.of(series), pace) };
  }

  readonly #charge = (bytes: number): void => {
    this.#chargedBytes += bytes;
    this.#query.options.charge?.(bytes);
  };
}
