/** The head alone, after three hours of the pods of `cluster/millions`: its memory by structure, and the time of an append and of a read. */
import { Labels, Matcher, SymbolTable } from '../../src/lib/model/index.ts';
import { HeadStore } from '../../src/storage/tsdb/memory/head_store.ts';
import { labelsIn, podSeries, seriesPerPod, type Values } from '../cluster/support/millions/pod_series.ts';
import type { Figure } from '../figure.ts';
import { intervalMs, randomText, valueAt } from '../kubernetes/support/series.ts';
import { numberIn } from '../peers/variables.ts';

const [scrapes, shards, jobs] = [360, 32, 10];
const startMs = 1_800_000_000_000;
/** `spreadMs` separates the timestamps of a pod's series, as a sender without scrapes may. */
const loads: Readonly<Record<string, { values: Values; spreadMs: number }>> = {
  usual: { values: 'usual', spreadMs: 0 },
  changing: { values: 'changing', spreadMs: 0 },
  'changing, with own timestamps': { values: 'changing', spreadMs: 7 },
};

function targetLabels(pod: number): Record<string, string> & { pod: string } {
  const job = `job-${pod % jobs}`;
  const shared = { cluster: 'main', container: job, endpoint: 'metrics', namespace: job, service: job };
  return {
    ...shared,
    job,
    instance: `10.0.${pod >> 8}.${pod & 255}:8080`,
    pod: `${job}-${randomText(pod, 8)}`,
  };
}

function* measure(pods: number, values: Values, spreadMs: number): Generator<Figure> {
  const symbols = new SymbolTable({ symbolsMax: 1e7, bytesMax: 1e9 });
  const head = new HeadStore({ symbols, hashSeed: 1, outOfOrderSamplesMax: 0 });
  const series = podSeries(0, values);
  const refs = Array.from({ length: pods }, (_, pod) => {
    const target = targetLabels(pod);
    const labels = series.map((one) => Labels.fromRecord({ ...target, ...labelsIn(target.pod, one) }));
    return Int32Array.from(labels, (one) => head.ref(pod % shards, one));
  });
  const times = new Float64Array(seriesPerPod);
  let appendMs = 0;
  for (let scrape = 0; scrape < scrapes; scrape++) {
    const row = Float64Array.from(series, (one) => valueAt(one, scrape));
    const beganMs = performance.now();
    for (const [pod, own] of refs.entries()) {
      const timeMs = startMs + scrape * intervalMs + 97 * pod + ((scrape * pod) % 5);
      for (let i = 0; i < seriesPerPod; i++) times[i] = timeMs + i * spreadMs;
      for (let i = 0; i < seriesPerPod; i++) head.appendAt(own[i] as number, times, row, i);
    }
    appendMs += performance.now() - beganMs;
  }
  const count = pods * seriesPerPod;
  yield { figure: 'append', value: (1e6 * appendMs) / count / scrapes, unit: 'ns/sample' };
  const [endMs, all] = [startMs + scrapes * intervalMs, [Matcher.create('=', 'cluster', 'main')]];
  const readMs = Array.from({ length: 5 }, () => {
    const beganMs = performance.now();
    for (let shard = 0; shard < shards; shard++) head.select(shard, all, endMs - 900_000, endMs);
    return performance.now() - beganMs;
  });
  yield { figure: 'read of 15 minutes', value: (1e6 * Math.min(...readMs)) / count, unit: 'ns/series' };
  for (const [structure, bytes] of Object.entries(head.memory()))
    yield { figure: structure, value: bytes / count, unit: 'bytes/series' };
}

export default async function* head(): AsyncGenerator<Figure> {
  const pods = Math.ceil(numberIn('SERIES', 200_000, seriesPerPod) / seriesPerPod);
  for (const [load, { values, spreadMs }] of Object.entries(loads))
    for (const one of measure(pods, values, spreadMs)) yield { ...one, figure: `${load}: ${one.figure}` };
}
