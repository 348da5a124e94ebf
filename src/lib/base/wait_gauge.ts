import type { Clock } from './clock.ts';

/** Times an operation that runs once at a time. One that hangs counts too, which a histogram of completions would miss. */
export class WaitGauge {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #sinceMs: number | undefined;
  #longestMs: number | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** The retry of an operation that has not ended continues its wait. */
  begin(atMs: number = this.#clock.monotonicMs()): void {
    this.#sinceMs ??= atMs;
  }

  end(): void {
    this.#longestMs = this.take();
    this.#sinceMs = undefined;
  }

  /** The longest wait that has ended since the last call, or still lasts. Undefined if there was none. */
  take(): number | undefined {
    const longestMs = this.#longestMs;
    this.#longestMs = undefined;
    if (this.#sinceMs === undefined) return longestMs;
    return Math.max(longestMs ?? 0, this.#clock.monotonicMs() - this.#sinceMs);
  }
}

/** Writes to a disk, as the health checks see them. */
export interface TimedWrites {
  readonly waits: Pick<WaitGauge, 'take'>;
  /** Starts a write that changes nothing, on the path of the real ones. */
  probe(): void;
}
