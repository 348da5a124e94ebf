/** The windows that were recently evaluated over one selector in one shard: one entry of the block cache. */
import type { RangeVersion, RangeVersions } from './range_versions.ts';
import { SeriesRows } from './series_rows.ts';
import type { Edge, NumberedFolds } from './window_parts.ts';

/** How far a window moves before it is rebuilt. Longer edges take more memory, but their blocks are decoded less often. */
export const edgeMs: number = 15 * 60_000;
/** Different ranges and offsets of one selector. */
const windowsMax = 16;
const unusedMsMax = 3_600_000;
/** About what the objects of a window or a piece take. */
const overheadBytes = 1000;

/** The folds of one block, or of the head. */
export interface Piece extends NumberedFolds {
  readonly version: RangeVersion;
}

export interface WindowContents {
  /** The first `edgeMs` of the window, for each slice of its series. */
  readonly edges: readonly Edge[];
  /** The rest of it. */
  readonly body: NumberedFolds;
  /** What the body was joined from, for the next window. */
  readonly pieces: readonly Piece[];
}

export interface CachedWindow {
  readonly version: RangeVersion;
  /** The length of the requested range, of which the newest samples are not cached. */
  readonly rangeMs: number;
  /** Undefined if the range has samples that cannot be folded. */
  readonly contents: WindowContents | undefined;
  usedAtMs: number;
}

export class CachedWindows {
  readonly rows: SeriesRows = new SeriesRows();
  readonly #versions: RangeVersions;
  #windows: readonly CachedWindow[] = [];

  constructor(versions: RangeVersions) {
    this.#versions = versions;
  }

  get bytes(): number {
    const all = this.#windows.flatMap(({ contents }) => contents ?? []);
    let bytes = this.rows.bytes + this.#windows.length * overheadBytes;
    for (const edge of all.flatMap(({ edges }) => edges)) bytes += edge.bytes;
    for (const { folds, rows } of new Set(all.flatMap(({ body, pieces }) => [body, ...pieces])))
      bytes += folds.bytes + rows.byteLength + overheadBytes;
    return bytes;
  }

  /** Rows are never removed, so the entry is replaced once most of its series have left all windows. */
  isMostlyDead(newestSeries: number): boolean {
    const sizes = this.#windows.map(
      ({ contents: one }) =>
        one?.edges.reduce((sum, { rows }) => sum + rows.length, one.body.rows.length) ?? 0,
    );
    const live = newestSeries + Math.max(...sizes);
    return live > 0 && this.rows.labels.length > 2 * live;
  }

  /** A window whose edge contains `fromMs`, and which ends between shortly before `settledMs` and `toMs`. */
  find(fromMs: number, settledMs: number, toMs: number): CachedWindow | undefined {
    return this.#windows.find(
      ({ version }) =>
        version.fromMs <= fromMs &&
        fromMs <= version.fromMs + edgeMs &&
        settledMs - 2 * edgeMs <= version.endMs &&
        version.endMs <= toMs &&
        this.#versions.isCurrent(version),
    );
  }

  /** The longest current piece that starts at `fromMs` and ends by `endMs`. */
  findPiece(fromMs: number, endMs: number): Piece | undefined {
    let best: Piece | undefined;
    for (const { contents } of this.#windows) {
      const piece = contents?.pieces.find(
        ({ version }) => version.fromMs === fromMs && version.endMs <= endMs,
      );
      if (piece === undefined || piece.version.endMs <= (best?.version.endMs ?? fromMs)) continue;
      if (this.#versions.isCurrent(piece.version)) best = piece;
    }
    return best;
  }

  /** Replaces the window from which this one has moved on. */
  add(window: CachedWindow): void {
    const isKept = ({ rangeMs, version, usedAtMs }: CachedWindow): boolean => {
      const movedMs = window.version.fromMs - version.fromMs;
      const isPassed = rangeMs === window.rangeMs && movedMs >= 0 && movedMs < edgeMs * 1.5;
      return !isPassed && window.usedAtMs - usedAtMs <= unusedMsMax;
    };
    const others = this.#windows.filter(isKept).sort((a, b) => b.usedAtMs - a.usedAtMs);
    this.#windows = [window, ...others].slice(0, windowsMax);
  }
}
