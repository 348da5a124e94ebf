/**
 * Decides when to parse a target by comparison with its last exposition: after two scrapes with the same series. A
 * wrong guess parses the exposition twice, so each one doubles the number of scrapes that must agree.
 */
import type { CacheMemory, ScrapeCollector } from './collector.ts';
import {
  ExpositionTemplate,
  type KnownLines,
  type KnownSeries,
  templateBytesMax,
} from './exposition/template.ts';

const agreeingMin = 2;
const agreeingMax = 1024;
/**
 * Building a template can allocate four times the size of the body, if its lines have little in common: twice in a growing
 * buffer, once for the template itself, and once to compact the series cache.
 */
const buildBytesPerBodyByte = 4;

export class TemplateScrapes {
  readonly #lines: KnownLines;
  readonly #series: KnownSeries & { begin(): void };
  readonly #memory: CacheMemory | undefined;
  #exposition: ExpositionTemplate | undefined;
  #agreeing = 0;
  #agreeingWanted = agreeingMin;

  constructor(lines: KnownLines, series: KnownSeries & { begin(): void }, memory?: CacheMemory) {
    this.#lines = lines;
    this.#series = series;
    this.#memory = memory;
  }

  /** Reads the exposition as the last one with new values. Returns false, with nothing collected, if it differs. */
  take(body: Uint8Array, collector: ScrapeCollector): boolean {
    const exposition = this.#exposition;
    if (exposition === undefined) return false;
    if (collector.repeat(exposition, body)) return true;
    this.forget();
    this.#agreeingWanted = Math.min(this.#agreeingWanted * 2, agreeingMax);
    return false;
  }

  /** The next scrape is to be read as if there had been none. */
  forget(): void {
    this.#exposition = undefined;
    this.#agreeing = 0;
  }

  /** A scrape was read well and is done; `isRepeated`: it had the series of the one before, a sample each, and nothing else. */
  note(body: Uint8Array, isRepeated: boolean): void {
    this.#agreeing = isRepeated ? this.#agreeing + 1 : 0;
    if (this.#agreeing < this.#agreeingWanted || body.length > templateBytesMax) return;
    if (this.#memory?.mayCache(buildBytesPerBodyByte * body.length) === false) return;
    this.#series.begin();
    this.#exposition = ExpositionTemplate.of(body, this.#lines, this.#series);
    // An exposition that cannot be cached now probably cannot be next time either.
    this.#agreeing = 0;
    if (this.#exposition === undefined) {
      this.#agreeingWanted = agreeingMax;
      return;
    }
    this.#lines.rest();
    this.#series.rest();
  }
}
