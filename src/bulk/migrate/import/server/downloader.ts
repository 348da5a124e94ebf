/**
 * Downloads all selected series of a time range, in requests that the source can bear. Each request names a few metrics.
 * Their sizes are known from the previous download, so that a metric with many series is read in shorter ranges.
 */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { Matcher, metricNameLabel } from '../../../../lib/model/index.ts';
import { shownTime } from '../../progress.ts';
import type { Scope } from '../scope.ts';
import { dayMs } from '../source.ts';
import type { DownloadedSeries } from './downloaded_series.ts';
import { metricNames } from './label_api.ts';
import type { Protocol, SeriesSink } from './protocol.ts';
import { SourceError } from './source_error.ts';
import type { SourceServer } from './source_server.ts';

/** What one request asks for. */
interface Piece {
  readonly names: readonly string[];
  readonly range: TimeRange;
  /** The other matchers of one of the user's selectors. */
  readonly matchers: readonly Matcher[];
}

/** Keeps a selector well below the 16 KiB that VictoriaMetrics allows. */
const namesMax = 64;
/** Samples per millisecond of a metric that has not been read yet: 200 series at 15 s. */
const assumedRate = 200 / 15_000;
/** A piece with one metric and a range this short is not divided further. */
const rangeMsMin = 10_000;
/** After a limit, requests ask for less, but not for fewer samples than this unless they hit a limit too. */
const requestSamplesMin = 20_000;
const regrowth = 1.02;

export class Downloader {
  readonly #server: SourceServer;
  readonly #protocol: Protocol;
  readonly #scope: Scope;
  /** Samples per millisecond, by metric name. */
  #rates = new Map<string, number>();
  #requestSamplesMax = Infinity;

  constructor(server: SourceServer, protocol: Protocol, scope: Scope) {
    this.#server = server;
    this.#protocol = protocol;
    this.#scope = scope;
  }

  /** `onProgress` receives the share of the expected samples that has been requested. */
  async download(
    range: TimeRange,
    sink: DownloadedSeries,
    signal: AbortSignal,
    onProgress: (share: number) => void,
  ): Promise<void> {
    const names = await metricNames(this.#server, range, signal);
    if (this.#protocol.hasNamelessSeries && names.length > 0) names.push('');
    const pieces = this.#wholePieces(names, range);
    const weightOf = (piece: Piece): number =>
      this.#samplesOf(piece) + (piece.names.length * lengthOf(piece.range)) / lengthOf(range);
    const total = pieces.reduce((sum, piece) => sum + weightOf(piece), 0);
    let done = 0;
    await drain(pieces, this.#server.requestsMax, signal, async (piece, either) => {
      const halves = await this.#readOrDivide(piece, sink, either);
      pieces.push(...halves);
      if (halves.length === 0) done += weightOf(piece);
      onProgress(done / total);
    });
    const rateOf = (name: string): number =>
      Math.max((sink.samples.get(name) ?? 0) / lengthOf(range), (this.#rates.get(name) ?? 0) / 2);
    if (sink.samples.size > 0) this.#rates = new Map(names.map((name) => [name, rateOf(name)]));
  }

  #wholePieces(all: readonly string[], range: TimeRange): Piece[] {
    const { matchers: selectors } = this.#scope;
    return (selectors.length === 0 ? [[]] : selectors).flatMap((selector) => {
      const matchers = selector.filter(({ name }) => name !== metricNameLabel);
      const onName = selector.filter(({ name }) => name === metricNameLabel);
      const names = all.filter((name) => onName.every((matcher) => matcher.matches(name)));
      return Array.from({ length: Math.ceil(names.length / namesMax) }, (_, i) => ({
        names: names.slice(i * namesMax, (i + 1) * namesMax),
        range,
        matchers,
      }));
    });
  }

  #samplesOf({ names, range }: Piece): number {
    return names.reduce((sum, name) => sum + (this.#rates.get(name) ?? assumedRate), 0) * lengthOf(range);
  }

  /** Returns the pieces to read instead, if this one is too large. */
  async #readOrDivide(piece: Piece, sink: SeriesSink, signal: AbortSignal): Promise<Piece[]> {
    const { names, range, matchers } = piece;
    const samples = this.#samplesOf(piece);
    const isDivisible = names.length > 1 || lengthOf(range) > rangeMsMin;
    if (isDivisible && samples > Math.min(this.#protocol.requestSamples, this.#requestSamplesMax))
      return halvesOf(piece, names.length === 1);
    try {
      const onName = Matcher.oneOf(metricNameLabel, new Set(names));
      await this.#protocol.read({ matchers: [onName, ...matchers], range, isDivisible }, sink, signal);
      // The limit may have been a passing overload.
      this.#requestSamplesMax *= regrowth;
      return [];
    } catch (error) {
      if (!(error instanceof SourceError) || error.kind !== 'limit') throw error;
      if (!isDivisible) {
        throw new Error(
          `${error.message}. The request was for ${lengthOf(range) / 1000} s of ${names[0]} at ${shownTime(range.minMs)}; ` +
            'raise that limit of the source, or import parts of the metric with --match',
        );
      }
      // A range of several days may be too long for the source, however few samples it has.
      if (lengthOf(range) > dayMs) return halvesOf(piece, true);
      this.#requestSamplesMax = Math.min(
        this.#requestSamplesMax,
        Math.max(requestSamplesMin, 0.75 * samples),
      );
      return halvesOf(piece, names.length === 1);
    }
  }
}

/** Works on the last items of `stack`, to which `work` may add. After a failure it aborts the other work, and waits for it. */
async function drain<T>(
  stack: T[],
  runningMax: number,
  signal: AbortSignal,
  work: (item: T, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const failed = new AbortController();
  const either = AbortSignal.any([signal, failed.signal]);
  const running = new Set<Promise<unknown>>();
  while (!either.aborted && stack.length + running.size > 0) {
    if (stack.length === 0 || running.size === runningMax) {
      await Promise.race(running);
      continue;
    }
    const task: Promise<unknown> = work(stack.pop() as T, either)
      .catch((error: unknown) => failed.abort(error))
      .finally(() => running.delete(task));
    running.add(task);
  }
  await Promise.all(running);
  either.throwIfAborted();
}

const lengthOf = ({ minMs, maxMs }: TimeRange): number => maxMs + 1 - minMs;

function halvesOf(piece: Piece, isByTime: boolean): Piece[] {
  const { names, range } = piece;
  if (!isByTime) {
    const half = names.length >> 1;
    return [names.slice(0, half), names.slice(half)].map((some) => ({ ...piece, names: some }));
  }
  const middleMs = range.minMs + Math.floor(lengthOf(range) / 2);
  // The older half is read first, which saves sorting the samples.
  return [
    { ...piece, range: { ...range, minMs: middleMs } },
    { ...piece, range: { ...range, maxMs: middleMs - 1 } },
  ];
}
