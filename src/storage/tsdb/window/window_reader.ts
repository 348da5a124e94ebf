/** Reads and folds the parts of a window that are not cached, on behalf of one query. */
import { inSlices, type Pace, type Steps } from '../../../lib/base/index.ts';
import { type FoldRequest, PartMemory, type SeriesColumns } from '../../../lib/model/index.ts';
import type { SelectOptions } from '../shard/read/shard_queries.ts';
import type { ShardSlice } from '../shard/read/shard_slices.ts';
import { type CachedWindows, edgeMs, type Piece, type WindowContents } from './cached_windows.ts';
import type { RangeVersion, RangeVersions } from './range_versions.ts';
import {
  type Edge,
  edgeOf,
  foldsOf,
  joinFolds,
  type NumberedFolds,
  type NumberedSeries,
} from './window_parts.ts';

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
  /** Divides the selector's series in a time range, or those of a slice. */
  readonly cut: (fromMs: number, toMs: number, within: ShardSlice | undefined) => Promise<ShardSlice[]>;
}

/** A block in which the selector has more bytes of samples is folded slice by slice. */
const readBytesMax = 16 << 20;

class ReadTooLargeError extends Error {}

/** Its methods resolve with undefined when they meet samples that cannot be folded. */
export class WindowReader {
  readonly #query: WindowQuery;
  readonly #cached: CachedWindows;
  readonly #versions: RangeVersions;
  /** Holds the samples of one read at a time. */
  #memory: PartMemory | undefined;
  #chargedBytes = 0;
  /** The part of the charge that outlasts a read: new rows, edges and folds. */
  #keptBytes = 0;

  constructor(query: WindowQuery, cached: CachedWindows, versions: RangeVersions) {
    this.#query = query;
    this.#cached = cached;
    this.#versions = versions;
  }

  /** The samples from `fromMs` to the end of the query's range. */
  tail(fromMs: number): Promise<NumberedSeries | undefined> {
    return this.#read(fromMs, this.#query.toMs + 1, { charge: this.#charge });
  }

  async contents({ fromMs, endMs }: RangeVersion): Promise<WindowContents | undefined> {
    const { fold, pace } = this.#query;
    const endAfter = (timeMs: number): number => Math.min(endMs, this.#versions.boundaryAfter(timeMs));
    const bodyMs = fromMs + edgeMs;
    let atMs = endAfter(bodyMs);
    // The edge and the rest of its block are in the same chunks.
    const oldest = await this.#reduce(fromMs, atMs, function* (read) {
      return { edge: yield* edgeOf(read, bodyMs), ...(yield* foldsOf(fold.kind, read, bodyMs)) };
    });
    if (oldest === undefined) return undefined;
    const pieces: Piece[] = [];
    while (atMs < endMs) {
      const piece = await this.#piece(atMs, endAfter(atMs));
      if (piece === undefined) return undefined;
      pieces.push(piece);
      atMs = piece.version.endMs;
    }
    const joining = joinFolds(fold.kind, [...oldest, ...pieces], this.#cached.rows.labels.length);
    return { edges: oldest.map(({ edge }) => edge), body: await inSlices(joining, pace), pieces };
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
    const added = await this.#reduce(known?.version.endMs ?? fromMs, endMs, (read) =>
      foldsOf(kind, read, fromMs),
    );
    if (added === undefined) return undefined;
    const parts = known === undefined ? added : [known, ...added];
    const folded =
      (parts.length === 1 && parts[0]) ||
      (await inSlices(joinFolds(kind, parts, labels.length), this.#query.pace));
    return { ...folded, version };
  }

  /** One result for each slice of the series. Their samples are valid, and charged to the query, until `reduce` returns. */
  async #reduce<T extends NumberedFolds & { readonly edge?: Edge }>(
    fromMs: number,
    endMs: number,
    reduce: (read: NumberedSeries) => Steps<T>,
  ): Promise<T[] | undefined> {
    const tailBytes = this.#chargedBytes - this.#keptBytes;
    const results: T[] = [];
    const waiting: { slice?: ShardSlice; bytesMax: number }[] = [{ bytesMax: readBytesMax }];
    this.#memory ??= new PartMemory();
    for (const { slice, bytesMax } of waiting) {
      const charge = (bytes: number): void => {
        this.#charge(bytes);
        if (this.#chargedBytes - this.#keptBytes - tailBytes > bytesMax) throw new ReadTooLargeError();
      };
      try {
        this.#memory.reuse();
        const read = await this.#read(fromMs, endMs, { memory: this.#memory, slice, charge });
        if (read === undefined) return undefined;
        const result = await inSlices(reduce(read), this.#query.pace);
        this.#keep(result.folds.bytes + (result.edge?.bytes ?? 0));
        results.push(result);
      } catch (error) {
        if (!(error instanceof ReadTooLargeError)) throw error;
        const slices = await this.#query.cut(fromMs, endMs - 1, slice);
        for (const one of slices)
          waiting.push({ slice: one, bytesMax: slices.length > 1 ? readBytesMax : Infinity });
      }
      this.release(this.#keptBytes + tailBytes);
    }
    return results;
  }

  async #read(fromMs: number, endMs: number, own: SelectOptions): Promise<NumberedSeries | undefined> {
    const { select, options, fold, pace } = this.#query;
    const series = await select(fromMs, endMs - 1, {
      ...options,
      ...own,
      takesNeighbours: true,
      skipsBuckets: false,
    });
    const isFoldable = ({ summaries, startTimes }: SeriesColumns): boolean =>
      summaries === undefined && (startTimes === undefined || !fold.usesStartTimes);
    if (!series.every(isFoldable)) return undefined;
    const { bytes } = this.#cached.rows;
    const rows = await inSlices(this.#cached.rows.of(series), pace);
    this.#keep(this.#cached.rows.bytes - bytes);
    return { series, rows };
  }

  #keep(bytes: number): void {
    this.#keptBytes += bytes;
    this.#charge(bytes);
  }

  readonly #charge = (bytes: number): void => {
    this.#chargedBytes += bytes;
    this.#query.options.charge?.(bytes);
  };
}
