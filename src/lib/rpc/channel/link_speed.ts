/**
 * Decides whether a node's responses are worth compressing, by how fast its large responses arrived. zstd shrinks raw
 * series to a fifth, and takes as long as sending them at about 70 MB/s.
 */
import type { Clock } from '../../base/index.ts';

const slowBytesPerMs = 70_000;
/** A smaller response may have waited entirely in buffers. */
const measuredBytesMin = 1 << 20;
/** A busy moment at either end is no slow link. */
const slowTimesMin = 2;

/** The link from one other thread. */
export class LinkSpeed {
  readonly #clock: Clock;
  #bytes = 0;
  #ms = 0;
  /** In a row. */
  #slowTimes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isSlow(): boolean {
    return this.#slowTimes >= slowTimesMin;
  }

  /** Call this when a response starts, and call the result with the bytes that followed. */
  measure(): (bytes: number) => void {
    const startMs = this.#clock.monotonicMs();
    return (bytes) => this.#note(bytes, this.#clock.monotonicMs() - startMs);
  }

  #note(bytes: number, ms: number): void {
    this.#bytes += bytes;
    this.#ms += ms;
    if (this.#bytes < measuredBytesMin) return;
    this.#slowTimes = this.#bytes < this.#ms * slowBytesPerMs ? this.#slowTimes + 1 : 0;
    this.#bytes = 0;
    this.#ms = 0;
  }
}
