/**
 * The size of a year of one node exporter at 15 s, kept raw for 30 days, at 5 minutes until 180 days and at an hour after that.
 * Nine days, or TORCHRING_BENCH_DAYS, are stored at each resolution, and their sizes weighted by its share of the year.
 */
import type { SeriesColumns } from '../../src/lib/model/index.ts';
import {
  dayMs,
  HistoryStore,
  importSeries,
  matching,
  originMs,
} from '../../src/storage/tsdb/testing/history_store.ts';
import type { Figure } from '../figure.ts';
import { DataSet } from '../workload/data_set.ts';

const daysOfYear = { raw: 30, '5m': 150, '1h': 185 } as const;

function nextDay(set: DataSet): SeriesColumns[] {
  const scrapes = dayMs / set.intervalMs;
  const timestamps = new Float64Array(scrapes);
  const all = (set.targets[0]?.series ?? []).map((labels) => ({
    labels,
    timestamps,
    values: new Float64Array(scrapes),
  }));
  let at = 0;
  for (const { timeMs, values } of set.scrapes(scrapes)) {
    for (const [i, series] of all.entries()) series.values[at] = values[i] as number;
    timestamps[at++] = timeMs;
  }
  return all;
}

export default async function* downsampled(): AsyncGenerator<Figure> {
  const days = Number(process.env['TORCHRING_BENCH_DAYS'] ?? 9);
  const world = await HistoryStore.open(originMs + 400 * dayMs);
  const set = new DataSet({ series: 1, startMs: originMs });
  for (let day = 0; day < days; day++) await importSeries(world.store, nextDay(set));
  const { samples } = world.store.stats();
  const bytesAt = async (...resolutionsMs: number[]): Promise<number> => {
    const downsampling = resolutionsMs.map((resolutionMs) => ({
      match: matching('.+'),
      afterMs: dayMs,
      resolutionMs,
    }));
    world.follow({ downsampling });
    await world.maintain();
    return world.store.stats().blocksBytes;
  };
  const bytes = {
    raw: await bytesAt(),
    '5m': await bytesAt(300_000),
    '1h': await bytesAt(300_000, 3_600_000),
  };
  await world.directory.close();
  yield { figure: 'raw', value: bytes.raw / samples, unit: 'bytes/sample' };
  for (const level of ['5m', '1h'] as const)
    yield { figure: `at ${level}`, value: (100 * bytes[level]) / bytes.raw, unit: '% of raw' };
  const year = bytes.raw * daysOfYear.raw + bytes['5m'] * daysOfYear['5m'] + bytes['1h'] * daysOfYear['1h'];
  yield { figure: 'the year', value: (100 * year) / (365 * bytes.raw), unit: '% of raw' };
}
