/** Seeded series with every kind of sample, clusters that accept them, and bit-exact comparison. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openTransfer } from '../../../src/cli/client/transfer_client.ts';
import { ByteWriter, seededRandom } from '../../../src/lib/base/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import {
  FloatHistogram,
  HistogramColumn,
  Labels,
  type SeriesColumns,
  setStaleNaN,
  writeHistogram,
} from '../../../src/lib/model/index.ts';
import type { TransferClient, WriteCounts } from '../../../src/storage/transfer/index.ts';
import { cluster } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { type Cleanup, startCluster, testDirectory } from '../../harness/nodes.ts';

export const hourMs = 3_600_000;

export interface Shape {
  readonly targets: number;
  readonly metrics: number;
  readonly fromMs: number;
  readonly toMs: number;
  readonly stepMs: number;
}

/** Counters with staleness markers, NaN payloads and -0, and one series of histograms and floats for each target. */
export function* someSeries({ targets, metrics, fromMs, toMs, stepMs }: Shape): Generator<SeriesColumns> {
  const random = seededRandom(7);
  const length = Math.floor((toMs - fromMs) / stepMs);
  for (let target = 0; target < targets; target++) {
    const timestamps = Float64Array.from({ length }, (_, i) => fromMs + i * stepMs + random.below(5));
    for (let metric = 0; metric < metrics; metric++) {
      const extra = metric % 3 === 1 ? { Zone: `a|b.(${metric}\n"ü` } : {};
      const labels = Labels.fromRecord({
        __name__: `m${metric}`,
        job: 'old',
        instance: `t${target}`,
        ...extra,
      });
      let total = 0;
      const values = timestamps.map(() => (total += random.below(1000) / 10));
      values[1] = -0;
      setStaleNaN(values, 2);
      new BigUint64Array(values.buffer)[3] = 0x7ff4_0000_0000_0123n;
      if (metric > 0) yield { labels, timestamps, values };
      else
        yield { labels, timestamps, values, histograms: HistogramColumn.of(Array.from(values, histogramAt)) };
    }
  }
}

function histogramAt(_: number, i: number): FloatHistogram | null {
  if (i % 50 < 4) return null;
  return new FloatHistogram({
    schema: 1,
    count: 3 * i,
    sum: i / 7,
    isInteger: true,
    positiveSpans: [{ offset: 1, length: 2 }],
    positiveBuckets: Float64Array.of(i, 2 * i),
  });
}

/** By labels, the bytes of all samples. The parts of a series come in the order of time. */
export async function bitsOf(
  series: Iterable<SeriesColumns> | AsyncIterable<SeriesColumns>,
): Promise<Map<string, string>> {
  const bits = new Map<string, string>();
  for await (const { labels, timestamps, values, histograms } of series) {
    const writer = new ByteWriter();
    for (const [i, timeMs] of timestamps.entries()) {
      writer.f64(timeMs);
      const histogram = histograms?.at(i);
      if (histogram) writeHistogram(writer, histogram);
      else writer.column(values.subarray(i, i + 1));
    }
    bits.set(
      String(labels),
      (bits.get(String(labels)) ?? '') + Buffer.from(writer.finish()).toString('latin1'),
    );
  }
  return bits;
}

/** The labels of the series that differ. */
export function differing(a: Map<string, string>, b: Map<string, string>): string[] {
  return [...new Set([...a.keys(), ...b.keys()])].filter((labels) => a.get(labels) !== b.get(labels));
}

export async function* readAll(
  client: TransferClient,
  selectors: readonly string[] = ['{job="old"}'],
): AsyncGenerator<SeriesColumns> {
  for (let shard = 0; shard < client.info.shards; shard++)
    for (const range of await client.ranges(shard)) yield* client.read({ shard, ...range, selectors });
}

export async function writeAll(
  client: TransferClient,
  series: Iterable<SeriesColumns>,
  options?: Parameters<TransferClient['writer']>[0],
): Promise<WriteCounts> {
  const writer = client.writer(options);
  for (const one of series) await writer.add(one);
  return writer.flush();
}

export async function connect(context: Cleanup, nodes: readonly TestNode[]): Promise<TransferClient> {
  const client = await openTransfer({ url: nodes.map(({ url }) => url).join(',') });
  context.after(() => client.close());
  return client;
}

export async function untilInSync(url: string, copies: number): Promise<void> {
  await until(`every shard has ${copies} in-sync replicas`, async () => {
    const { shards } = await cluster(url);
    const isSettled = shards.every(
      ({ replicas, inSync, holders }) =>
        replicas.length === copies && inSync.length === copies && holders.length === 1,
    );
    return (shards.length > 0 && isSettled) || undefined;
  });
}

export async function startAdminCluster(
  context: Cleanup,
  count: number,
  flags: readonly string[] = ['--cluster.shards=4'],
): Promise<TestNode[]> {
  const configFile = join(testDirectory(context), 'prometheus.yml');
  writeFileSync(configFile, 'global: {scrape_interval: 2s}\n');
  const nodes = await startCluster(context, count, configFile, [
    '--workers=1',
    '--web.enable-admin-api',
    ...flags,
  ]);
  await untilInSync((nodes[0] as TestNode).url, Math.min(count, 2));
  return nodes;
}

export async function json<T = unknown>(url: string, options?: RequestInit): Promise<T> {
  const response = await fetch(url, options);
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  return (await response.json()) as T;
}
