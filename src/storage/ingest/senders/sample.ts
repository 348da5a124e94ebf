import {
  type FloatHistogram,
  isStaleAt,
  type SeriesColumns,
  type WriteBatch,
} from '../../../lib/model/index.ts';

/** The caller may reuse the object for the next sample. */
export interface Sample {
  timeMs: number;
  value: number;
  isStale: boolean;
  histogram: FloatHistogram | null;
  startMs: number;
}

export const newSample = (): Sample => ({ timeMs: 0, value: 0, isStale: false, histogram: null, startMs: 0 });

/** The number that falls when a counter is reset. NaN for a staleness marker. */
export const levelOf = ({ isStale, histogram, value }: Sample): number =>
  isStale ? Number.NaN : (histogram?.count ?? value);

type Columns = Pick<WriteBatch | SeriesColumns, 'timestamps' | 'values' | 'histograms' | 'startTimes'>;

export function readSample(columns: Columns, at: number, into: Sample): Sample {
  into.timeMs = columns.timestamps[at] as number;
  into.value = columns.values[at] as number;
  into.isStale = isStaleAt(columns, at);
  into.histogram = columns.histograms?.at(at) ?? null;
  into.startMs = columns.startTimes?.[at] ?? 0;
  return into;
}

export const samplesOf = (columns: Columns | undefined): Sample[] =>
  Array.from(columns?.timestamps ?? [], (_, at) => readSample(columns as Columns, at, newSample()));
