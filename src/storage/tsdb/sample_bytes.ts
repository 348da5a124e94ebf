/** Lets a query count what it reads while it reads, so that a selection that is too large ends early. */

/** Throws to end the selection. */
export type ChargeRead = (bytes: number) => void;

interface Samples {
  readonly values: Float64Array;
  readonly histograms?: { readonly bytes: number } | undefined;
  readonly summaries?: Float64Array | undefined;
}

/** The objects around the columns. */
const seriesBytes = 300;

/** Without timestamps, which series often share. The query counts those once the selection is complete. */
export function sampleBytes(series: readonly Samples[]): number {
  let bytes = series.length * seriesBytes;
  for (const { values, histograms, summaries } of series)
    bytes += values.byteLength + (summaries?.byteLength ?? 0) + (histograms?.bytes ?? 0);
  return bytes;
}
