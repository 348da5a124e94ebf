/**
 * Reads recorded incidents in the layout of `rca_data` in https://github.com/IntelligentDDS/Nezha: a directory with
 * `*fault_list.json`, and `metric/POD_metric.csv` for each pod. Each column becomes a metric with the label `service`.
 */
import { globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { Labels, type SeriesColumns } from '../../src/lib/model/index.ts';

export interface Fault {
  readonly service: string;
  readonly kind: string;
  readonly startMs: number;
}

export interface Recording {
  readonly name: string;
  readonly series: readonly SeriesColumns[];
  readonly faults: readonly Fault[];
}

type FaultList = Record<string, Record<'inject_time' | 'inject_pod' | 'inject_type', string>[]>;

const otherColumns = ['Time', 'TimeStamp', 'PodName'];
/** These are faults in the code, which show in logs and traces only. */
const skippedKinds = ['return', 'exception'];

const serviceOf = (pod: string): string => pod.replace(/-[0-9a-f]{8,10}-\w{5}$/, '');

/** The written times are used, since some of the Unix timestamps beside them are off by hours or years. */
function timeMsOf(text: string | undefined, file: string): number {
  const timeMs = Date.parse(`${text?.slice(0, 19)}Z`);
  if (Number.isNaN(timeMs)) throw new Error(`${file}: ${text} is not a time like 2022-08-22 03:51:19`);
  return timeMs;
}

function seriesIn(file: string): SeriesColumns[] {
  const lines = readFileSync(file, 'utf8').trim().split(/\r?\n/);
  const [header = [], ...rows] = lines.map((line) => line.split(','));
  const service = serviceOf(basename(file, '_metric.csv'));
  const times = rows.map((row) => timeMsOf(row[header.indexOf('Time')], file));
  return header.flatMap((column, at) => {
    if (otherColumns.includes(column)) return [];
    const values = rows.map((row) => Number.parseFloat(row[at] ?? ''));
    return {
      labels: Labels.fromRecord({ __name__: column.replace(/\W+/g, '_'), job: 'recorded', service }),
      timestamps: Float64Array.from(times.filter((_, row) => Number.isFinite(values[row]))),
      values: Float64Array.from(values.filter(Number.isFinite)),
    };
  });
}

/** The recordings in and below the directory. */
export function* recordingsIn(root: string): Generator<Recording> {
  const lists = globSync(join(root, '**/*fault_list.json')).sort();
  if (lists.length === 0) throw new Error(`${root} has no *fault_list.json`);
  for (const file of lists) {
    const listed = Object.values(JSON.parse(readFileSync(file, 'utf8')) as FaultList).flat();
    const faults = listed.map((fault) => ({
      service: serviceOf(fault.inject_pod),
      kind: fault.inject_type,
      startMs: timeMsOf(fault.inject_time, file),
    }));
    yield {
      name: basename(dirname(file)),
      series: globSync(join(dirname(file), 'metric/*_metric.csv')).flatMap(seriesIn),
      faults: faults.filter(({ kind }) => !skippedKinds.includes(kind)),
    };
  }
}
