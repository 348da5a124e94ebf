import {
  type HistogramRow,
  histogramAt,
  isStaleAt,
  type RowBuilder,
  type SeriesColumns,
  type WriteBatch,
} from '../../../lib/model/index.ts';

/** The caller may reuse the object and its row for the next sample. */
export interface Sample {
  timeMs: number;
  value: number;
  isStale: boolean;
  histogram: HistogramRow | null;
  startMs: number;
}

export const newSample = (): Sample => ({ timeMs: 0, value: 0, isStale: false, histogram: null, startMs: 0 });

/** `into` must be a new sample or an earlier copy, since its row is overwritten. */
export function copySample(sample: Sample, into: Sample = newSample()): Sample {
  into.timeMs = sample.timeMs;
  into.value = sample.value;
  into.isStale = sample.isStale;
  into.histogram = sample.histogram?.owned(into.histogram ?? undefined) ?? null;
  into.startMs = sample.startMs;
  return into;
}

/** The number that falls when a counter is reset. NaN for a staleness marker. */
export const levelOf = ({ isStale, histogram, value }: Sample): number =>
  isStale ? Number.NaN : (histogram?.count ?? value);

type Columns = Pick<WriteBatch | SeriesColumns, 'timestamps' | 'values' | 'histograms' | 'startTimes'>;

/** Without `builder`, a histogram gets a row of its own. */
export function readSample(columns: Columns, at: number, into: Sample, builder?: RowBuilder): Sample {
  into.timeMs = columns.timestamps[at] as number;
  into.value = columns.values[at] as number;
  into.isStale = isStaleAt(columns, at);
  into.histogram = histogramAt(columns.histograms, at, builder);
  into.startMs = columns.startTimes?.[at] ?? 0;
  return into;
}

export const samplesOf = (columns: Columns | undefined): Sample[] =>
  Array.from(columns?.timestamps ?? [], (_, at) => readSample(columns as Columns, at, newSample()));
