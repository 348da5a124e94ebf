/** The optional start timestamps that follow the samples of XOR2 and ST histogram chunks. */
import type { BitReader } from './bit_reader.ts';

export class StartTimes {
  readonly #isFirstKnown: boolean;
  /** The index of the first sample whose start time differs from its predecessor's; 0 if none does. */
  readonly #changesAt: number;
  #startMs = 0;
  #distanceMs = 0;
  #previousMs = 0;

  /** A `header` of 0 stands for a chunk without start times. */
  constructor(header: number) {
    this.#isFirstKnown = header >= 0x80;
    this.#changesAt = header & 0x7f;
  }

  read(reader: BitReader, index: number, timeMs: number): number {
    if (index === 0 && this.#isFirstKnown) this.#startMs = timeMs - reader.varint();
    if (this.#changesAt > 0 && index >= this.#changesAt) {
      this.#distanceMs += reader.varbitInt();
      this.#startMs = this.#previousMs - this.#distanceMs;
    }
    this.#previousMs = timeMs;
    return this.#startMs;
  }
}
