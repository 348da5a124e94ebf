/** Looks for samples where the label API lists none, by asking for the samples themselves. The response is usually empty. */
import { readChunk, Samples, type TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { lowerBound, type Matcher, metricNameLabel } from '../../../../lib/model/index.ts';
import { dayMs } from '../source.ts';
import { anyName, type NamePatterns } from './name_patterns.ts';
import { lengthOf, type Protocol, type SeriesSink } from './protocol.ts';
import { SourceError } from './source_error.ts';

const hourMs = 3_600_000;

type Selectors = readonly (readonly Matcher[])[];

export class SampleSearch {
  readonly #protocol: Protocol;
  readonly #patterns: NamePatterns;
  readonly #signal: AbortSignal;

  constructor(protocol: Protocol, patterns: NamePatterns, signal: AbortSignal) {
    this.#protocol = protocol;
    this.#patterns = patterns;
    this.#signal = signal;
  }

  /** A time in `range`, at most an hour before its oldest sample. Undefined if it has none. */
  async oldest(selectors: Selectors, range: TimeRange): Promise<number | undefined> {
    let oldestMs: number | undefined;
    for (;;) {
      const timeMs = await this.any(selectors, { ...range, maxMs: (oldestMs ?? range.maxMs + 1) - 1 });
      if (timeMs === undefined) return oldestMs;
      oldestMs = Math.max(range.minMs, timeMs - (timeMs % hourMs));
    }
  }

  /** `matchers` are sent as they are, so one of them must exclude the empty value. */
  async has(matchers: readonly Matcher[], range: TimeRange): Promise<boolean> {
    return (await this.#any(matchers, range)) !== undefined;
  }

  /** The time of some sample in `range`, or the start of a day or less that has too many to return. */
  async any(selectors: Selectors, range: TimeRange): Promise<number | undefined> {
    if (range.minMs > range.maxMs) return undefined;
    for (const selector of selectors.length === 0 ? [[]] : selectors) {
      const isNamed = selector.some((matcher) => matcher.name === metricNameLabel && !matcher.matches(''));
      const timeMs = await this.#any(isNamed ? selector : [anyName, ...selector], range);
      if (timeMs !== undefined) return timeMs;
    }
    return undefined;
  }

  async #any(matchers: readonly Matcher[], range: TimeRange): Promise<number | undefined> {
    const found = new AbortController();
    let oldestMs = Infinity;
    const take = (timestamps: Float64Array, length: number): void => {
      const at = lowerBound(timestamps, 0, length, range.minMs);
      if (at === length || (timestamps[at] as number) > range.maxMs) return;
      oldestMs = Math.min(oldestMs, timestamps[at] as number);
      found.abort();
    };
    const samples = new Samples();
    const sink: SeriesSink = {
      chunks(_, chunks) {
        samples.truncate(0);
        for (const { encoding, data } of chunks) readChunk(encoding, data, 0, data.length, samples);
        samples.sort();
        take(samples.timestamps, samples.length);
      },
      columns: ({ timestamps }) => take(timestamps.toSorted(), timestamps.length),
    };
    const isDivisible = lengthOf(range) > dayMs;
    try {
      const signal = AbortSignal.any([this.#signal, found.signal]);
      await this.#protocol.read({ matchers, range, isDivisible }, sink, signal);
    } catch (error) {
      if (found.signal.aborted) return oldestMs;
      if (await this.#patterns.explain(error, range, this.#signal)) return undefined;
      if (!(error instanceof SourceError) || error.kind !== 'limit') throw error;
      if (!isDivisible) return range.minMs;
      const minMs = range.minMs + Math.floor(lengthOf(range) / 2);
      return (
        (await this.#any(matchers, { ...range, maxMs: minMs - 1 })) ??
        this.#any(matchers, { ...range, minMs })
      );
    }
    return found.signal.aborted ? oldestMs : undefined;
  }
}
