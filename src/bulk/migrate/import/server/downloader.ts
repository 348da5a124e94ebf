/**
 * Downloads all selected series of a time range, in requests that the source can bear. Most requests name a few metrics,
 * and the others select all names that are left. The sizes of the metrics are known from the previous download, so that
 * one with many series is read in shorter ranges.
 */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { compareBytes, Matcher, metricNameLabel } from '../../../../lib/model/index.ts';
import { shownTime } from '../../progress.ts';
import type { Scope } from '../scope.ts';
import { type Agreement, dayMs } from '../source.ts';
import type { DownloadedSeries } from './downloaded_series.ts';
import { LabelApi } from './label_api.ts';
import { isSelectable, type NamePatterns, otherNames } from './name_patterns.ts';
import { lengthOf, type Protocol, type Selection, type SeriesSink } from './protocol.ts';
import { SourceError } from './source_error.ts';
import type { SourceServer } from './source_server.ts';
import type { Verifier } from './verifier.ts';

/** What one request asks for. */
interface Piece {
  /** Without any, `matchers` select the metrics. */
  readonly names: readonly string[];
  readonly range: TimeRange;
  /** They include the other matchers of one of the user's selectors. */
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

type Read = (selection: Selection, piece: Piece, signal: AbortSignal) => Promise<void>;

export class Downloader {
  readonly #server: SourceServer;
  readonly #protocol: Protocol;
  readonly #patterns: NamePatterns;
  readonly #scope: Scope;
  /** Samples per millisecond, by metric name. */
  #rates = new Map<string, number>();
  /** The metrics of the previous download, which the label API may not list. */
  #received: readonly string[] = [];
  #requestSamplesMax = Infinity;

  constructor(server: SourceServer, protocol: Protocol, patterns: NamePatterns, scope: Scope) {
    this.#server = server;
    this.#protocol = protocol;
    this.#patterns = patterns;
    this.#scope = scope;
  }

  /** `onProgress` receives the share of the expected samples that has been requested. */
  async download(
    range: TimeRange,
    sink: DownloadedSeries,
    verifier: Verifier | undefined,
    signal: AbortSignal,
    onProgress: (share: number) => void,
  ): Promise<Agreement> {
    const listing = await new LabelApi(this.#server, signal).listByDay(range);
    const names = [...new Set([...listing.names, ...this.#received])]
      .filter((name) => name !== '' && isSelectable(name))
      .sort(compareBytes);
    const pieces = this.#wholePieces(names, range);
    const weightOf = (piece: Piece): number =>
      this.#samplesOf(piece) + ((piece.names.length || 1) * lengthOf(piece.range)) / lengthOf(range);
    const total = pieces.reduce((sum, piece) => sum + weightOf(piece), 0);
    const agreement: Agreement = { counted: 0, received: 0, difference: undefined };
    const read: Read = (selection, piece, either) => {
      const into = (own: SeriesSink): Promise<void> => this.#protocol.read(selection, own, either);
      return verifier?.read({ ...selection, ...piece }, into, sink, agreement, either) ?? into(sink);
    };
    let done = 0;
    await drain(pieces, this.#server.requestsMax, signal, async (piece, either) => {
      const parts = await this.#readOrDivide(piece, read, either);
      pieces.push(...parts);
      if (parts.length === 0) done += weightOf(piece);
      onProgress(done / total);
    });
    if (this.#patterns.areRefused && listing.warning !== undefined)
      throw new Error(
        `${this.#server.url} selects metrics only by name, and warns when it lists them: ${listing.warning}`,
      );
    await verifier?.checkStart(signal);
    if (sink.samples.size === 0) return agreement;
    this.#received = [...sink.samples.keys()];
    const rateOf = (name: string): number =>
      Math.max((sink.samples.get(name) ?? 0) / lengthOf(range), (this.#rates.get(name) ?? 0) / 2);
    this.#rates = new Map([...names, ...this.#received].map((name) => [name, rateOf(name)]));
    return agreement;
  }

  /** Together they select every series of the range, whatever `listed` lacks. */
  #wholePieces(listed: readonly string[], range: TimeRange): Piece[] {
    const { matchers: selectors } = this.#scope;
    const all = this.#protocol.hasNamelessSeries ? [...listed, ''] : listed;
    return (selectors.length === 0 ? [[]] : selectors).flatMap((selector) => {
      const matchers = selector.filter(({ name }) => name !== metricNameLabel);
      const onName = selector.filter(({ name }) => name === metricNameLabel);
      const given = onName.find(({ setMatches }) => setMatches !== undefined)?.setMatches;
      const names = [...new Set(given ?? all)].filter((name) =>
        onName.every((matcher) => matcher.matches(name)),
      );
      const others = given === undefined ? otherNames(names.filter((name) => name !== '')) : [];
      return [
        ...others.map((patterns) => ({ names: [], range, matchers: [...patterns, ...selector] })),
        ...Array.from({ length: Math.ceil(names.length / namesMax) }, (_, i) => ({
          names: names.slice(i * namesMax, (i + 1) * namesMax),
          range,
          matchers,
        })),
      ];
    });
  }

  #samplesOf({ names, range }: Piece): number {
    return names.reduce((sum, name) => sum + (this.#rates.get(name) ?? assumedRate), 0) * lengthOf(range);
  }

  /** Returns the pieces to read instead, if the source cannot bear this one. */
  async #readOrDivide(piece: Piece, read: Read, signal: AbortSignal): Promise<Piece[]> {
    const { names, range, matchers } = piece;
    const hasPattern = names.length !== 1;
    if (hasPattern && this.#patterns.areRefused) return names.map((name) => ({ ...piece, names: [name] }));
    const samples = this.#samplesOf(piece);
    const isDivisible = names.length > 1 || lengthOf(range) > rangeMsMin;
    if (isDivisible && samples > Math.min(this.#protocol.requestSamples, this.#requestSamplesMax))
      return halvesOf(piece, names.length === 1);
    try {
      const onName = names.length === 0 ? [] : [Matcher.oneOf(metricNameLabel, new Set(names))];
      await read({ matchers: [...onName, ...matchers], range, isDivisible }, piece, signal);
      // The limit may have been a passing overload.
      this.#requestSamplesMax *= regrowth;
      return [];
    } catch (error) {
      if (hasPattern && (await this.#patterns.explain(error, range, signal))) return [piece];
      if (!(error instanceof SourceError) || error.kind !== 'limit') throw error;
      if (!isDivisible) {
        const what = names[0] ?? 'the metrics that the label API does not list';
        throw new Error(
          `${error.message}. The request was for ${lengthOf(range) / 1000} s of ${what} at ${shownTime(range.minMs)}; ` +
            'raise that limit of the source, or import parts of the metric with --match',
        );
      }
      // A range of several days may be too long for the source, however few samples it has.
      if (lengthOf(range) > dayMs || names.length === 0) return halvesOf(piece, true);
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
