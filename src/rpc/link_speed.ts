/**
 * Of which nodes answers are worth compressing. zstd leaves a fifth of raw series, and takes as long as to send them at some 70 MB/s
 * (ARCHITECTURE.md): so it goes by how fast a node's large answers have come.
 */
import type { Clock } from '../base/index.ts';

const slowBytesPerMs = 70_000;
/** Less says little: it may all have waited in buffers. */
const measuredBytesMin = 1 << 20;
/** A busy moment at either end is no slow link. */
const slowTimesMin = 2;

/** The way from one other node. */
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

  /** An answer has begun to come; tell how many bytes have followed when it is all here. */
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
