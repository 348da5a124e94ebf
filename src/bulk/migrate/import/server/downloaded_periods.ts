/** Keeps one period of a server's samples in a temporary file, sorted by group, and downloads the next one meanwhile. */
import { damageText, type TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { type SeriesColumns, seriesWithin } from '../../../../lib/model/index.ts';
import type { Scope } from '../scope.ts';
import type { Agreement } from '../source.ts';
import { spillBytesDefault } from '../spill.ts';
import { DownloadedSeries } from './downloaded_series.ts';
import type { Downloader } from './downloader.ts';
import type { Verifier } from './verifier.ts';

interface Download {
  readonly series: DownloadedSeries;
  readonly abort: AbortController;
  readonly done: Promise<Agreement>;
  onProgress?: ((share: number) => void) | undefined;
}

export interface PeriodsOptions {
  /** Ends all requests. */
  readonly signal: AbortSignal;
  readonly temporaryDirectory?: string | undefined;
  /** How much of a period stays in memory. */
  readonly budgetBytes?: number;
}

export class DownloadedPeriods {
  readonly #downloader: Downloader;
  readonly #verifier: Verifier | undefined;
  readonly #scope: Scope;
  readonly #signal: AbortSignal;
  readonly #directory: string | undefined;
  readonly #budgetBytes: number;
  readonly #downloads = new Map<TimeRange, Download>();

  constructor(
    downloader: Downloader,
    verifier: Verifier | undefined,
    scope: Scope,
    { signal, temporaryDirectory, budgetBytes = spillBytesDefault }: PeriodsOptions,
  ) {
    this.#downloader = downloader;
    this.#verifier = verifier;
    this.#scope = scope;
    this.#signal = signal;
    this.#directory = temporaryDirectory;
    this.#budgetBytes = budgetBytes;
  }

  /** Makes `range` readable, starts to download `next`, and drops any other. */
  async fetch(
    range: TimeRange,
    next: TimeRange | undefined,
    onProgress: (share: number) => void,
  ): Promise<Agreement> {
    for (const other of this.#downloads.keys()) if (other !== range && other !== next) this.#drop(other);
    // Only one download runs at a time.
    if (!this.#downloads.has(range)) this.close();
    const download = this.#start(range);
    download.onProgress = onProgress;
    const agreement = await download.done;
    if (next !== undefined) this.#start(next);
    return agreement;
  }

  *read(range: TimeRange, group: number, isUpEnough = false): Generator<SeriesColumns> {
    try {
      for (const all of (this.#downloads.get(range) as Download).series.read(group, isUpEnough)) {
        const series = seriesWithin(all, range.minMs, range.maxMs);
        if (series.timestamps.length > 0) yield series;
      }
    } catch (error) {
      throw new Error(`the source sent a chunk that cannot be read: ${damageText(error)}`);
    }
  }

  close(): void {
    for (const range of this.#downloads.keys()) this.#drop(range);
  }

  #start(range: TimeRange): Download {
    const known = this.#downloads.get(range);
    if (known !== undefined) return known;
    const series = new DownloadedSeries(this.#scope, this.#budgetBytes, this.#directory);
    const abort = new AbortController();
    const signal = AbortSignal.any([this.#signal, abort.signal]);
    const done = this.#downloader.download(range, series, this.#verifier, signal, (share) =>
      download.onProgress?.(share),
    );
    // The failure is reported when the period is fetched.
    done.catch(() => undefined);
    const download: Download = { series, abort, done };
    this.#downloads.set(range, download);
    return download;
  }

  #drop(range: TimeRange): void {
    const { abort, done, series } = this.#downloads.get(range) as Download;
    this.#downloads.delete(range);
    abort.abort();
    const close = (): void => series.close();
    done.then(close, close);
  }
}
