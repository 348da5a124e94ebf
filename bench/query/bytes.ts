/**
 * What nodes send to the one that coordinates a query, beside the columns that it would have to read without aggregation where the
 * data lies: 100,000 series on three nodes, 15 minutes at 15 s. What is pushed down must grow with groups and steps, not with
 * series: the first query fails the bench when it takes more than a fiftieth.
 */
import { seededRandom, systemClock } from '../../src/lib/base/index.ts';
import { Labels, type SeriesColumns } from '../../src/lib/model/index.ts';
import { Coordinator } from '../../src/query/distributed/coordinator.ts';
import { MemoryCluster, testLimits } from '../../src/query/distributed/testing/memory_cluster.ts';
import { Engine } from '../../src/query/promql/index.ts';
import type { Figure } from '../figure.ts';

const seriesCount = 100_000;
const sampleCount = 60;
const intervalMs = 15_000;
const startMs = 1_700_000_000_000;
const endMs = startMs + (sampleCount - 1) * intervalMs;
/** A time and a value. */
const sampleBytes = 16;
const shareMax = 0.02;

const queries = [
  'sum by (job) (rate(x[5m]))',
  'histogram_quantile(0.9, sum by (le) (rate(x[5m])))',
  'topk(10, x)',
  'avg by (job) (avg_over_time(x[5m]))',
  'count_values("v", x > bool 500)',
  'sum(x) / (sum(x) + count(x))',
  'max_over_time(sum by (job) (rate(x[5m]))[5m:1m])',
  'sum by (rack) (label_replace(x, "rack", "$1", "instance", ".*(.)"))',
  'rate(x[5m])',
  'quantile by (job) (0.9, x)',
];

function series(): SeriesColumns[] {
  const random = seededRandom(1);
  const timestamps = Float64Array.from({ length: sampleCount }, (_, i) => startMs + i * intervalMs);
  const name = { __name__: 'x' };
  return Array.from({ length: seriesCount }, (_, i) => {
    let value = 0;
    const values = Float64Array.from(timestamps, () => (value += random.below(100)));
    const le = String([0.1, 0.5, 1, '+Inf'][i % 4]);
    const labels = Labels.fromRecord({ ...name, job: `job-${i % 10}`, instance: `host-${i >> 2}`, le });
    return { labels, timestamps, values };
  });
}

export default async function* bytes(): AsyncGenerator<Figure> {
  const all = series();
  const nodes = ['a', 'b', 'c'];
  const limits = { ...testLimits, samplesMax: 1e9, timeoutMs: 120_000 };
  const engine = new Engine({ limits, clock: systemClock });
  const shards = nodes.map((node, at) => new Map([[node, all.filter((_, i) => i % nodes.length === at)]]));
  const cluster = new MemoryCluster(shards, 1, engine);
  const execute = cluster.execute.bind(cluster);
  let sent = 0;
  cluster.execute = async (...request) => {
    const responses = await execute(...request);
    for (const response of responses) sent += response.length;
    return responses;
  };
  const coordinator = new Coordinator(engine, cluster, systemClock);
  const range = { startMs: startMs + 300_000, endMs, stepMs: 60_000, instant: false };
  const raw = seriesCount * sampleCount * sampleBytes;
  for (const [i, expr] of queries.entries()) {
    sent = 0;
    const query = { expr, range, limits, subqueryStepMs: 60_000, partialResponse: true };
    await coordinator.run(query, new AbortController().signal);
    yield { figure: expr, value: sent / 1000, unit: 'KB', peer: 'columns', peerValue: raw / 1000 };
    if (i === 0 && sent > raw * shareMax)
      throw new Error(`${expr}: ${sent} bytes were sent, ${raw * shareMax} are allowed`);
  }
}
