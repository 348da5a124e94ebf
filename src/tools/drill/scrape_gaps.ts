/** Finds the longest time between two scrapes of a target, from the timestamps of `up`. */
import { Labels, parseDuration } from '../../lib/model/index.ts';
import { dataOf, get, type Request, type Response } from './connection.ts';
import { type Context, runEvery } from './context.ts';
import { type RawSeries, rawRequest } from './samples.ts';
import type { ScrapeGap } from './verdict.ts';

const liveIntervalMs = 10_000;
/** A scrape is stored when it ends, with the time at which it began. The default timeout is ten seconds. */
const storeDelayMs = 10_000;
const windowMs = 300_000;
const deadlineMs = 20_000;

interface ActiveTarget {
  readonly labels: Readonly<Record<string, string>>;
  readonly scrapeInterval: string;
}

function keyOf({ __name__: _, ...labels }: Readonly<Record<string, string>>): string {
  return Labels.fromPairs(Object.entries(labels)).toString();
}

/** The gap that exceeds its target's interval by the most, among those that end after `fromMs`. Pure. */
export class GapFinder {
  readonly #intervals: ReadonlyMap<string, number>;
  readonly #fromMs: number;
  readonly #lastMs = new Map<string, number>();
  longest: ScrapeGap | null = null;

  /** `intervals`: by the target's labels, as text. */
  constructor(intervals: ReadonlyMap<string, number>, fromMs: number) {
    this.#intervals = intervals;
    this.#fromMs = fromMs;
  }

  /** Takes consecutive time ranges, oldest first. */
  add(result: readonly RawSeries[]): void {
    for (const { metric, values = [] } of result) {
      const target = keyOf(metric);
      for (const [time] of values) {
        this.#note(target, Math.round(time * 1000), 0);
        this.#lastMs.set(target, Math.round(time * 1000));
      }
    }
  }

  /** These targets should have been scraped until `endMs`. */
  end(targets: Iterable<string>, endMs: number): void {
    for (const target of targets) this.#note(target, endMs, this.#intervals.get(target) ?? 0);
  }

  #note(target: string, timeMs: number, atLeastMs: number): void {
    const intervalMs = this.#intervals.get(target);
    const gapMs = timeMs - (this.#lastMs.get(target) ?? timeMs);
    if (intervalMs === undefined || gapMs <= atLeastMs || timeMs < this.#fromMs) return;
    if (this.longest === null || gapMs - intervalMs > this.longest.gapMs - this.longest.intervalMs)
      this.longest = { gapMs, intervalMs, target };
  }
}

export class ScrapeGaps {
  readonly #context: Context;
  readonly #selector: string;
  readonly #fromMs: number;
  readonly #intervals = new Map<string, number>();
  /** An estimate while the drill runs: samples may still arrive by handoff. */
  longest: ScrapeGap | null = null;

  constructor(context: Context, selector: string) {
    this.#context = context;
    this.#selector = selector;
    this.#fromMs = context.nowMs();
  }

  /** Early enough to include each target's last scrape before the drill. */
  get #readFromMs(): number {
    let intervalMs = 0;
    for (const one of this.#intervals.values()) intervalMs = Math.max(intervalMs, one);
    return this.#fromMs - intervalMs - 1_000;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, endpoints, nowMs } = this.#context;
    await this.#activeTargets(signal);
    const finder = new GapFinder(this.#intervals, this.#fromMs);
    let fromMs = this.#readFromMs;
    await runEvery(clock, liveIntervalMs, signal, async () => {
      const toMs = Math.min(nowMs() - storeDelayMs, fromMs + windowMs);
      if (toMs <= fromMs) return;
      const request = { ...rawRequest(this.#selector, fromMs, toMs, deadlineMs), signal };
      const response = await endpoints.next('scrapes').send(request);
      const result = dataOf<{ result: RawSeries[] }>(response)?.result;
      if (result === undefined || hasWarnings(response)) return;
      finder.add(result);
      this.longest = finder.longest;
      fromMs = toMs + 1;
    });
  }

  /** Reads the whole drill again. Null if there are no targets, or a query failed. */
  async measure(endMs: number): Promise<ScrapeGap | null> {
    const active = await this.#activeTargets();
    const finder = new GapFinder(this.#intervals, this.#fromMs);
    for (let fromMs = this.#readFromMs; fromMs <= endMs; fromMs += windowMs) {
      const request = rawRequest(this.#selector, fromMs, Math.min(endMs, fromMs + windowMs - 1), deadlineMs);
      const result = dataOf<{ result: RawSeries[] }>(await this.#bestResponse(request))?.result;
      if (result === undefined) return null;
      finder.add(result);
    }
    finder.end(active, Math.min(endMs, this.#context.nowMs() - storeDelayMs));
    return finder.longest;
  }

  async #activeTargets(signal?: AbortSignal): Promise<string[]> {
    const request = get('/api/v1/targets', { state: 'active' }, deadlineMs);
    const response = await this.#bestResponse(signal === undefined ? request : { ...request, signal });
    return (dataOf<{ activeTargets: ActiveTarget[] }>(response)?.activeTargets ?? []).map((target) => {
      const key = keyOf(target.labels);
      this.#intervals.set(key, parseDuration(target.scrapeInterval));
      return key;
    });
  }

  /** Prefers a response without warnings. */
  async #bestResponse(request: Request): Promise<Response | undefined> {
    let best: Response | undefined;
    for (let attempt = 0; attempt < 3 && (best === undefined || hasWarnings(best)); attempt++) {
      const response = await this.#context.endpoints.next('scrapes').send(request);
      if (response?.status === 200) best = response;
    }
    return best;
  }
}

const hasWarnings = (response: Response | undefined): boolean =>
  ((response?.json as { warnings?: unknown[] } | undefined)?.warnings?.length ?? 0) > 0;
