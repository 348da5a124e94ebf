/** Lets a stopping worker store the scrapes that are in flight. */
import { type Clock, waitWhile } from '../../lib/base/index.ts';

/** Together well below the 10 seconds after which container runtimes kill a process. */
const responseWaitMs = 3_500;
const storeWaitMs = 3_000;

export class ScrapeDrain {
  /** No further scrape may start. */
  isDraining = false;
  #storing = 0;

  async track<T>(stored: Promise<T>): Promise<T> {
    this.#storing++;
    try {
      return await stored;
    } finally {
      this.#storing--;
    }
  }

  /**
   * Resolves with whether all scrapes are stored. If not, another call waits for them again. `abandon` cancels the scrapes
   * of targets that have not responded in time.
   */
  async run(clock: Clock, isScraping: () => boolean, abandon: () => void): Promise<boolean> {
    if (!this.isDraining) {
      this.isDraining = true;
      await waitWhile(clock, isScraping, responseWaitMs);
      abandon();
    }
    await waitWhile(clock, () => this.#storing > 0, storeWaitMs);
    return this.#storing === 0;
  }
}
