import type { Scrape, ScrapedTarget, ScrapeSource } from './data_set.ts';

/**
 * Delivers each round a few series of every target at a time, as a sender does that divides series among its queues.
 * The series of a target must not change.
 */
export class ScatteredScrapes implements ScrapeSource {
  readonly #source: ScrapeSource;
  readonly #seriesAtOnce: number;
  /** In the order of a round. */
  readonly #parts: ScrapedTarget[] = [];

  constructor(source: ScrapeSource, seriesAtOnce: number) {
    this.#source = source;
    this.#seriesAtOnce = seriesAtOnce;
  }

  get nowMs(): number {
    return this.#source.nowMs;
  }

  *round(): Generator<Scrape> {
    let scrapes = [...this.#source.round()];
    for (let from = 0, index = 0; scrapes.length > 0; from += this.#seriesAtOnce) {
      const to = from + this.#seriesAtOnce;
      for (const { target, timeMs, values } of scrapes) {
        const part = this.#parts[index] ?? { index, series: target.series.slice(from, to) };
        this.#parts[index++] = part;
        yield { target: part, timeMs, values: values.subarray(from, to) };
      }
      scrapes = scrapes.filter(({ values }) => values.length > to);
    }
  }
}
