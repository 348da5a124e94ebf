/** What a result says about the downsampled data that it was computed from. */
import {
  followsPrevious,
  formatDuration,
  type SeriesColumns,
  Summary,
  summarizedAfterMs,
  summaryAt,
} from '../../../lib/model/index.ts';
import type { Span } from '../../../lib/promql/index.ts';
import type { Annotations } from './annotations.ts';

export const isDownsamplingInfo = (info: string): boolean => info.includes(' downsampled data');

/** Adds each info once per selector, however many series and steps it applies to. */
export class DownsamplingNotes {
  readonly #annotations: Annotations;
  readonly #span: Span;
  readonly #widened = new Set<number>();
  readonly #approximate = new Set<number>();

  constructor(annotations: Annotations, span: Span) {
    this.#annotations = annotations;
    this.#span = span;
  }

  /** `point` is the summary that reaches beyond the range or lookback. */
  widened(what: 'range' | 'lookback', { summaries }: SeriesColumns, point: number): void {
    const resolutionMs = summaryAt(summaries, point, Summary.ResolutionMs);
    if (this.#widened.has(resolutionMs)) return;
    this.#widened.add(resolutionMs);
    const text = `the ${what} was widened to the ${formatDuration(resolutionMs)} resolution of downsampled data`;
    this.#annotations.info(text, this.#span);
  }

  /** For a selector at `atMs`, whose next point is `next`. Whether the series had samples all the way to that point. */
  continuesTo(columns: SeriesColumns, next: number, atMs: number, lookbackMs: number): boolean {
    const { timestamps, summaries } = columns;
    if (summaries === undefined || !followsPrevious(timestamps, summaries, next)) return false;
    if ((timestamps[next - 1] as number) <= atMs - lookbackMs) this.widened('lookback', columns, next);
    else if (summarizedAfterMs(timestamps, summaries, next) < atMs)
      this.approximate('a selector', columns, next);
    return true;
  }

  approximate(what: string, { summaries }: SeriesColumns, point: number): void {
    const resolutionMs = summaryAt(summaries, point, Summary.ResolutionMs);
    if (this.#approximate.has(resolutionMs)) return;
    this.#approximate.add(resolutionMs);
    const text = `${what} is approximate on downsampled data, of which it sees one sample per ${formatDuration(resolutionMs)}`;
    this.#annotations.info(text, this.#span);
  }
}
