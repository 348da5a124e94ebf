/**
 * What a benchmark yields: one figure at a time, so that a long bench shows its progress. A bench is a file
 * `bench/<room>/<name>.ts` whose default export is such a generator.
 */
export interface Figure {
  /** `<room>/<name>`; the harness fills it in when it is left out. */
  readonly bench?: string;
  readonly figure: string;
  readonly value: number;
  /** The unit of `value`: `messages/s`, `bytes/sample`, `ms`. */
  readonly unit: string;
  /** A higher value fails the run. */
  readonly max?: number;
  /** The baseline that the figure is compared with, and its value in the same unit. */
  readonly peer?: string;
  readonly peerValue?: number;
  /** What the comparison with the baseline shows. */
  readonly verdict?: string;
}

export type Bench = () => AsyncIterable<Figure>;

export const progress = (text: string): void =>
  void process.stderr.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`);
