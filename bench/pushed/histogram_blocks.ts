/**
 * Ten hours of 500 native histograms of 40 buckets: the size of the blocks with their indexes, and a query over them. The run
 * fails if its result differs between programs.
 */
import { until } from '../../src/lib/base/testing/until.ts';
import type { Server } from '../../test/harness/child.ts';
import type { Figure } from '../figure.ts';
import { prometheus } from '../peers/peer.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { Comparison, Program } from './support/programs.ts';
import { checkedQuery, quantileQuery } from './support/queries.ts';
import { chosenSamples, encodeWrites, ingest, latencies, type Writes } from './support/writes.ts';

/** The most that a head keeps once its flushes are done. */
const headMs = 3 * 3_600_000;

export default async function* histogramBlocks(): AsyncGenerator<Figure> {
  const writes = encodeWrites(chosenSeries(500), chosenSamples(2400), latencies);
  if (writes.lastMs - writes.firstMs <= headMs)
    throw new Error('blocks need more than three hours of samples');
  const comparison = new Comparison();
  for await (const program of Program.each(['Prometheus', '1 node'])) {
    yield comparison.figure(program, 'ingestion, CPU', await ingest(program, writes), 's');
    yield comparison.figure(program, 'blocks', await bytesPerSample(program, writes), 'bytes/sample');
    await program.untilIdle();
    const cpuSeconds = await checkedQuery(program, comparison, quantileQuery, writes);
    yield comparison.figure(program, 'quantile by job, CPU', cpuSeconds, 's');
  }
}

async function bytesPerSample(program: Program, { samples, firstMs, lastMs }: Writes): Promise<number> {
  if (program.name === 'Prometheus') {
    const [withIndex] = await prometheus.settle(program.url, program.dataDirectory, samples);
    return withIndex?.value ?? Number.NaN;
  }
  const node = program.servers[0] as Server;
  const flushed = (): Promise<number> => node.metric('torchring_tsdb_sealed_samples');
  const due = samples * (1 - headMs / (lastMs - firstMs));
  await until('the head is flushed', async () => (await flushed()) >= due * 0.99 || undefined);
  await program.untilIdle();
  return (await node.metric('torchring_tsdb_sealed_bytes')) / (await flushed());
}
