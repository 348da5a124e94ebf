/** Compares what each request of a download receives with what the source counts for the same metrics and time. */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { compareBytes, Matcher, MatchType, metricNameLabel } from '../../../../lib/model/index.ts';
import { counted, grouped, shownTime } from '../../progress.ts';
import type { Agreement, HistoryStart } from '../source.ts';
import { isSelectable, otherNames } from './name_patterns.ts';
import type { SeriesSink } from './protocol.ts';
import { ReceivedSamples } from './received_samples.ts';
import { SourceCounts } from './source_counts.ts';
import type { SourceServer } from './source_server.ts';
import { SourceWatch } from './source_watch.ts';

interface Requested {
  /** Without any, `matchers` select the metrics. */
  readonly names: readonly string[];
  readonly matchers: readonly Matcher[];
  readonly range: TimeRange;
  readonly isDivisible: boolean;
}

const readsMax = 3;

export class Verifier {
  readonly #counts: SourceCounts;
  readonly #watch: SourceWatch;
  readonly #closedMs: number;
  readonly #start: HistoryStart | undefined;

  /** Samples after `closedMs` are still arriving, and are not counted. */
  constructor(
    server: SourceServer,
    closedMs: number,
    start: HistoryStart | undefined,
    warnings: Set<string>,
  ) {
    this.#counts = new SourceCounts(server, warnings);
    this.#watch = new SourceWatch(server);
    this.#closedMs = closedMs;
    this.#start = start;
  }

  /** Rejects if the source is not whole. */
  async checkSource(range: TimeRange, signal: AbortSignal): Promise<void> {
    await this.#watch.checkStores(range, signal);
    await this.checkStart(signal);
  }

  async checkStart(signal: AbortSignal): Promise<void> {
    if (this.#start !== undefined) await this.#watch.checkStart(this.#start, signal);
  }

  /** Calls `read`, again if the counts differ, and adds the outcome to `agreement`. */
  async read(
    requested: Requested,
    read: (sink: SeriesSink) => Promise<void>,
    sink: SeriesSink,
    agreement: Agreement,
    signal: AbortSignal,
  ): Promise<void> {
    const range = { ...requested.range, maxMs: Math.min(requested.range.maxMs, this.#closedMs) };
    if (range.minMs > range.maxMs) {
      await read(sink);
      return this.#watch.checkStores(requested.range, signal);
    }
    let before = Infinity;
    for (let reads = 1; ; reads++) {
      const received = new ReceivedSamples(sink, range);
      await read(received);
      const { count } = received;
      const selectors = selectorsOf(requested, received.names);
      const after = await this.#counts.count(selectors, range, count, requested.isDivisible, signal);
      await this.#watch.checkStores(requested.range, signal);
      // While a sender delivers a backlog, a complete read lies between the counts before and after it.
      const isGrowing = before <= count && count < after;
      if (count === after || isGrowing || reads === readsMax) {
        agreement.counted += isGrowing ? before : after;
        agreement.received += count;
        if (count !== after && !isGrowing)
          agreement.difference ??= differenceText(requested, range, after, count);
        return;
      }
      before = after;
    }
  }
}

/** One for each metric that is known, and those for any other metric that was requested. */
function selectorsOf({ names, matchers }: Requested, received: ReadonlySet<string>): Matcher[][] {
  const known = names.length > 0 ? names : [...received].filter(isSelectable).sort(compareBytes);
  const onOthers = matchers.filter(({ name }) => name !== metricNameLabel);
  return [
    ...known.map((name) => [Matcher.create(MatchType.Equal, metricNameLabel, name), ...onOthers]),
    ...(names.length > 0 ? [] : otherNames(known)).map((patterns) => [...patterns, ...matchers]),
  ];
}

function differenceText({ names }: Requested, range: TimeRange, count: number, received: number): string {
  const more = names.length > 1 ? ` and ${counted(names.length - 1, 'other metric')}` : '';
  const metrics =
    names.length === 0 ? 'metrics that it does not list' : `${names[0] || 'series without a name'}${more}`;
  return `the source counts ${counted(count, 'sample')} of ${metrics} from ${shownTime(range.minMs)} to ${shownTime(range.maxMs)}, but sends ${grouped(received)}`;
}
