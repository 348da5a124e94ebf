/**
 * 20,000 native histograms of 40 buckets with 120 samples each, by remote write: ingestion, memory, queries, a restart, and in a
 * cluster the refill of an empty disk, beside that of about as many bytes of floats. Each query runs once, the quantile first.
 * The run fails if a result differs between programs, after the restart or after the refill.
 */
import { rm } from 'node:fs/promises';
import { until } from '../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../test/harness/node.ts';
import { sentCounters } from '../cluster/support/lifecycle/metered_cluster.ts';
import type { Figure } from '../figure.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { Comparison, deadlineMs, Program } from './support/programs.ts';
import { checkedQuery, quantileQuery } from './support/queries.ts';
import { chosenSamples, encodeWrites, ingest, latencies } from './support/writes.ts';

const queries = {
  'quantile by job': quantileQuery,
  'count by job': 'histogram_count(sum by (job) (rate(x[2m])))',
  'quantile by instance': 'histogram_quantile(0.99, sum by (instance) (rate(x[2m])))',
  'quantile of each series of a job': 'histogram_quantile(0.99, rate(x{job="job-0"}[2m]))',
  'heat maps of a job': 'sum by (instance) (rate(x{job="job-0"}[2m]))',
  'join with a job':
    'sum by (job) (rate(x{job="job-0"}[2m]) * on (instance) group_left group by (instance) (x{path="/0"}))',
};
/** What a node of three receives for each random float that the cluster has twice. */
const refilledBytesPerFloat = 5.5;

export default async function* histograms(): AsyncGenerator<Figure> {
  const rounds = chosenSamples(120);
  const writes = encodeWrites(chosenSeries(20_000), rounds, latencies);
  const comparison = new Comparison();
  let refilledBytes = 0;
  for await (const program of Program.each(['Prometheus', '1 node', '3 nodes'])) {
    yield comparison.figure(program, 'ingestion, CPU', await ingest(program, writes), 's');
    yield comparison.figure(program, 'memory after ingestion', program.megabytes('residentBytes'), 'MB');
    for (const [what, query] of Object.entries(queries))
      yield comparison.figure(
        program,
        `${what}, CPU`,
        await checkedQuery(program, comparison, query, writes),
        's',
      );
    yield comparison.figure(program, 'peak memory with queries', program.megabytes('peakBytes'), 'MB');
    if (program.members.length > 0) refilledBytes = yield* refill(program, 'histograms');
    else {
      const beganMs = performance.now();
      await program.stop();
      await program.start();
      yield comparison.figure(program, 'stop and start', (performance.now() - beganMs) / 1000, 's');
    }
    await checkedQuery(program, comparison, quantileQuery, writes);
  }
  for await (const program of Program.each(['3 nodes'])) {
    const series = Math.ceil(refilledBytes / refilledBytesPerFloat / rounds);
    await ingest(
      program,
      encodeWrites(series, rounds, (random) => () => random.next()),
    );
    yield* refill(program, 'floats');
  }
}

/** Starts the first node with an empty disk. Returns the bytes that the others sent it. */
async function* refill({ name, members }: Program, what: string): AsyncGenerator<Figure, number> {
  const [emptied, ...others] = members as [TestNode, ...TestNode[]];
  const sentBytes = async (): Promise<number> => {
    const counters = [sentCounters.records, sentCounters.head, sentCounters.blocks];
    const values = await Promise.all(others.flatMap((node) => counters.map((series) => node.metric(series))));
    return values.reduce((sum, value) => sum + value, 0);
  };
  const isInSync = async (node: TestNode): Promise<boolean> => {
    const probe = await node.get('/-/in-sync');
    await probe.arrayBuffer();
    return probe.ok && (await node.view()).shards.every(({ inSync }) => inSync.length === 2);
  };
  await emptied.stop(deadlineMs);
  await rm(emptied.data, { recursive: true });
  const bytesBefore = await sentBytes();
  const beganMs = performance.now();
  emptied.start();
  await emptied.ready(deadlineMs);
  const areInSync = async (): Promise<true | undefined> =>
    (await Promise.all(members.map(isInSync))).every(Boolean) || undefined;
  await until('all replicas are in sync', areInSync, { withinMs: deadlineMs, intervalMs: 250 });
  yield { figure: `${name}: refill of ${what}`, value: (performance.now() - beganMs) / 1000, unit: 's' };
  const bytes = (await sentBytes()) - bytesBefore;
  yield { figure: `${name}: refill of ${what}, sent`, value: bytes / 1e6, unit: 'MB' };
  return bytes;
}
