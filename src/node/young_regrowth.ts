/**
 * A forced collection also releases the thread's young generation, and a busy thread has filled it again a few hundred
 * milliseconds later. All young generations together take up to 5% of the limit. If new series took that memory meanwhile,
 * the node would exceed its limit. So the released part is recorded in the ledger, where it still counts as used.
 */
import type { Clock } from '../lib/base/index.ts';
import type { ReadLedger } from './read_ledger.ts';

/** A thread that has not needed the memory for this long is idle, and the memory is really free. */
const expectedMs = 3_000;

export class YoungRegrowth {
  readonly #ledger: ReadLedger;
  readonly #clock: Clock;
  readonly #youngBytes: () => number;
  /** Its size before each of the recent collections. */
  readonly #formerBytes: number[] = [];

  /** `youngBytes` reads the resident size of this thread's young generation. */
  constructor(ledger: ReadLedger, clock: Clock, youngBytes: () => number) {
    this.#ledger = ledger;
    this.#clock = clock;
    this.#youngBytes = youngBytes;
  }

  /** Call before a forced collection. */
  expect(): void {
    const bytes = this.#youngBytes();
    if (bytes === 0) return;
    this.#formerBytes.push(bytes);
    this.#clock.after(expectedMs, () => {
      this.#formerBytes.shift();
      this.update();
    });
  }

  /** Records how much of the young generation has not grown back yet. */
  update(): void {
    const former = this.#formerBytes;
    this.#ledger.setRegrowth(former.length === 0 ? 0 : Math.max(0, Math.max(...former) - this.#youngBytes()));
  }
}
