import type { SeriesColumns } from '../../../lib/model/index.ts';

/** Where an export writes. Days come oldest first, and each has a series once per shard that stores it. */
export interface ExportOutput {
  /** Returns how many of the samples it wrote. */
  add(series: SeriesColumns): Promise<number> | number;
  /** Returns how many samples it wrote that `add` had held back. */
  endDay(): Promise<number> | number;
  /** Completes the output and returns warnings about what the format could not hold. */
  finish(): Promise<readonly string[]> | readonly string[];
  /** Called instead of `finish` after a failure. */
  abandon(): void;
}
