/** Writes blocks in the format of Thanos' downsampling. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ByteWriter } from '../../../lib/base/index.ts';
import {
  CounterResetHint,
  type FloatHistogram,
  HistogramColumn,
  type SeriesColumns,
} from '../../../lib/model/index.ts';
import { plus } from '../../../lib/model/testing/histogram_objects.ts';
import { chunkAt } from '../../remote/index.ts';
import { IndexWriter } from '../write/index_writer.ts';
import { writeChecksum, writeUint32, written } from '../write/output_file.ts';

type Sample = readonly [timeMs: number, value: number | FloatHistogram];

export interface DownsampledBlock {
  readonly resolutionMs: number;
  readonly externalLabels: object;
  readonly minMs: number;
  /** Exclusive. */
  readonly maxMs: number;
  /** Raw samples in that range, without staleness markers. Histograms must not reset. */
  readonly series: readonly SeriesColumns[];
}

const windowsPerChunk = 50;
let created = 0;

export function writeDownsampledBlock(directory: string, block: DownsampledBlock): string {
  const { resolutionMs, externalLabels: labels, minMs: minTime, maxMs: maxTime } = block;
  const ulid = `1${String(++created).padStart(25, '0')}`;
  const path = join(directory, ulid);
  mkdirSync(join(path, 'chunks'), { recursive: true });
  const index = new IndexWriter(
    join(path, 'index'),
    new Set(block.series.flatMap(({ labels }) => labels.flat)),
  );
  const file = new ByteWriter();
  writeUint32(file, 0x85bd40dd);
  writeUint32(file, 1 << 24);
  for (const series of block.series.toSorted((a, b) => a.labels.compare(b.labels))) {
    const samples = Array.from(
      series.timestamps,
      (timeMs, at): Sample => [timeMs, series.histograms?.at(at) ?? (series.values[at] as number)],
    );
    const windows = [...Map.groupBy(samples, ([timeMs]) => Math.floor(timeMs / resolutionMs)).values()];
    const groups = [...Map.groupBy(windows, (_, at) => Math.floor(at / windowsPerChunk)).values()];
    index.add(series.labels, (list) => {
      list.varint(groups.length);
      let [previousMs, previousRef] = [0, 0];
      for (const [at, group] of groups.entries()) {
        const { data, timesMs } = aggregateChunk(group, resolutionMs);
        const [minMs, maxMs, ref] = [timesMs[0] as number, timesMs.at(-1) as number, file.length];
        file.varint(data.length);
        file.u8(0xff);
        file.raw(data);
        writeChecksum(file, file.length - data.length - 1);
        list[at === 0 ? 'varsint' : 'varint'](minMs - previousMs);
        list.varint(maxMs - minMs);
        list[at === 0 ? 'varint' : 'varsint'](ref - previousRef);
        [previousMs, previousRef] = [maxMs, ref];
      }
    });
  }
  index.close();
  writeFileSync(join(path, 'chunks', '000001'), written(file));
  const meta = {
    ulid,
    minTime,
    maxTime,
    version: 1,
    thanos: { labels, downsample: { resolution: resolutionMs } },
  };
  writeFileSync(join(path, 'meta.json'), JSON.stringify(meta));
  return path;
}

function aggregateChunk(
  windows: readonly Sample[][],
  resolutionMs: number,
): { data: Uint8Array; timesMs: number[] } {
  const all = windows.flat();
  const [first, last] = [all[0] as Sample, all.at(-1) as Sample];
  const timesMs = windows.map(([sample]) =>
    Math.min(last[0], (Math.floor((sample as Sample)[0] / resolutionMs) + 1) * resolutionMs - 1),
  );
  const column = <T extends Sample[1]>(of: (values: T[]) => Sample[1]): Sample[] =>
    windows.map((window, at) => [timesMs[at] as number, of(window.map(([, value]) => value as T))]);
  let [total, previous] = [first[1] as number, first[1] as number];
  const totalAfter = (values: number[]): number => {
    for (const value of values)
      [total, previous] = [total + (value < previous ? value : value - previous), value];
    return total;
  };
  const sumOf = (values: FloatHistogram[]): FloatHistogram =>
    values.reduce(plus).withHint(CounterResetHint.Gauge);
  const columns: Sample[][] =
    typeof first[1] === 'number'
      ? [
          column<number>((values) => values.reduce((a, b) => a + b)),
          column<number>((values) => Math.min(...values)),
          column<number>((values) => Math.max(...values)),
          [first, ...column(totalAfter), last],
        ]
      : [column(sumOf), [], [], column<FloatHistogram>((values) => values.at(-1) as FloatHistogram)];
  const data = new ByteWriter();
  for (const samples of [column((values) => values.length), ...columns]) writeInnerChunk(data, samples);
  return { data: written(data), timesMs };
}

function writeInnerChunk(out: ByteWriter, samples: readonly Sample[]): void {
  if (samples.length === 0) {
    out.varint(0);
    return;
  }
  const values = Float64Array.from(samples, ([, value]) => (typeof value === 'number' ? value : 0));
  const series = {
    timestamps: Float64Array.from(samples, ([timeMs]) => timeMs),
    histograms: HistogramColumn.of(samples.map(([, value]) => (typeof value === 'number' ? null : value))),
  };
  const { type, data, end } = chunkAt(series as unknown as SeriesColumns, new Uint32Array(values.buffer), 0);
  if (end < samples.length) throw new Error('the samples do not fit into one chunk');
  out.varint(data.length);
  out.u8(type);
  out.raw(data);
}
