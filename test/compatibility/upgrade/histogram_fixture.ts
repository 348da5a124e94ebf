/**
 * The histogram cluster in the fixtures since 0.5.0: two replicas of one shard, and a witness. Every kind of native histogram is
 * in the bucket, in local blocks and in the WAL. Node `ahead` has a head snapshot and records after it. Node `behind` has no
 * snapshot, and has missed those records under maintenance. The archive also holds the results that the release gave.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import {
  CounterResetHint,
  FloatHistogram,
  Labels,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../../src/lib/model/index.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';
import { clockAt, writtenAtMs } from './cluster_fixture.ts';

export const histogramNames = ['ahead', 'behind', 'arbiter'] as const;
export const histogramBucket = 'histogram-bucket';
export const resultsFile = 'histogram-results.json';

const policy = `
downsampling: [{match: '{detail="coarse"}', after: 10d, resolution: 1h}]
grace_period: 0s
`;

/** The nodes are not started yet. */
export async function addHistogramCluster(
  nodes: TestNodes,
  nowMs: number,
  program: string,
): Promise<[TestNode, TestNode, TestNode]> {
  const preload = clockAt(nodes, nowMs);
  const flags = [
    '--cluster.shards=1',
    '--storage.tsdb.retention.time=100y',
    `--storage.bucket.url=${join(nodes.directory, histogramBucket)}`,
    '--storage.bucket.after=160d',
    '--web.enable-admin-api',
    `--policy.file=${nodes.file('histogram-policy.yml', policy)}`,
    `--config.file=${nodes.file('histograms.yml', 'storage: {tsdb: {out_of_order_time_window: 1d}}')}`,
  ];
  const members = await nodes.addCluster(histogramNames.length, (index) => {
    const name = histogramNames[index] as string;
    return {
      name,
      program,
      preload,
      flags: [...flags, `--cluster.role=${name === 'arbiter' ? 'witness' : 'node'}`],
    };
  });
  return members as [TestNode, TestNode, TestNode];
}

export const untilInSync = (node: TestNode): Promise<void> =>
  node.waitFor('both replicas are in sync', async () => {
    const { shards, movements } = await node.view();
    return shards[0]?.inSync.length === 2 && movements.length === 0;
  });

export interface Period {
  readonly startMs: number;
  readonly stepMs: number;
}

const [minuteMs, dayMs] = [60_000, 86_400_000];
export const stepsPerPeriod = 150;
export const periods: Record<'bucket' | 'compacted' | 'flushed' | 'snapshot' | 'wal', Period> = {
  bucket: { startMs: writtenAtMs - 300 * dayMs, stepMs: 2 * minuteMs },
  compacted: { startMs: writtenAtMs - 20 * dayMs, stepMs: 2 * minuteMs },
  flushed: { startMs: writtenAtMs - 360 * minuteMs, stepMs: 10_000 },
  snapshot: { startMs: writtenAtMs - 60 * minuteMs, stepMs: 10_000 },
  wal: { startMs: writtenAtMs - 30 * minuteMs, stepMs: 10_000 },
};

const total = (counts: Float64Array): number => counts.reduce((sum, count) => sum + count, 0);
const countsOf = (length: number, level: number): Float64Array =>
  Float64Array.from({ length }, (_, i) => level * ((i + 1) % 4));

/** Resets at step 100, gains a bucket every 40 steps, and changes its schema at step 130. */
function exponential(step: number, level = (step % 100) + 1): FloatHistogram {
  const length = 2 + Math.floor(step / 40);
  const [positiveBuckets, negativeBuckets] = [countsOf(2 + length, level), countsOf(2, level)];
  return new FloatHistogram({
    schema: step < 130 ? 3 : 1,
    zeroThreshold: 0.001,
    zeroCount: level,
    count: level + total(positiveBuckets) + total(negativeBuckets),
    sum: level * 7.3,
    positiveSpans: [
      { offset: -2, length: 2 },
      { offset: 5, length },
    ],
    positiveBuckets,
    negativeSpans: [{ offset: 1, length: 2 }],
    negativeBuckets,
    isInteger: Number.isInteger(level),
  });
}

/** Changes its bounds at step 120. */
function custom(step: number): FloatHistogram {
  const positiveBuckets = countsOf(5, step + 1);
  return new FloatHistogram({
    schema: -53,
    customValues: Float64Array.of(-1, 0.25, 2.5, step < 120 ? 10 : 30),
    count: total(positiveBuckets),
    sum: step * 0.7,
    positiveSpans: [{ offset: 0, length: 5 }],
    positiveBuckets,
    isInteger: true,
  });
}

const staleStep = 70;
const kinds: Record<string, (step: number) => FloatHistogram | number> = {
  exponential,
  custom,
  fractional: (step) => exponential(step, step + 0.25),
  gauge: (step) =>
    new FloatHistogram({ ...exponential(step, (step * 7) % 11), counterResetHint: CounterResetHint.Gauge }),
  stale: (step) => (step === staleStep ? FloatHistogram.stale : exponential(step)),
  mixed: (step) => (step >= 50 && step < 60 ? step : exponential(step)),
  out_of_order: exponential,
};

/** The second batch has the out-of-order samples. */
export function histogramBatches({ startMs, stepMs }: Period): WriteBatch[] {
  const [first, second] = [new WriteBatchBuilder(), new WriteBatchBuilder()];
  for (let step = 0; step < stepsPerPeriod; step++)
    for (const [kind, sampleAt] of Object.entries(kinds))
      for (const detail of ['raw', 'coarse']) {
        const builder = kind === 'out_of_order' && step % 3 === 1 ? second : first;
        const labels = Labels.fromRecord({ __name__: 'native', kind, detail });
        const [timeMs, sample] = [startMs + (step + 1) * stepMs, sampleAt(step)];
        if (typeof sample === 'number') builder.add(labels, timeMs, sample);
        else builder.addHistogram(labels, timeMs, sample);
      }
  return [first.finish(), second.finish()];
}

/** The series of each query, by the names of the period and the query. */
export type Results = Record<
  string,
  readonly { readonly metric: Record<string, string>; readonly histograms?: readonly unknown[] }[]
>;

/** Throws if a result is incomplete. */
export async function readHistograms({ url }: TestNode): Promise<Results> {
  const results: Results = {};
  for (const [name, { startMs, stepMs }] of Object.entries(periods)) {
    const range = `[${stepsPerPeriod * stepMs}ms]`;
    const endSeconds = (startMs + stepsPerPeriod * stepMs) / 1000;
    const queries = {
      samples: `native${range}`,
      staleness: `native offset ${(stepsPerPeriod - staleStep - 1) * stepMs}ms`,
      count: `count_over_time(native${range})`,
      resets: `resets(native${range})`,
      // Rounded, because the order of additions is not part of a format.
      increase: `round(histogram_count(increase(native{kind!="gauge"}${range})), 0.001)`,
      quantile: `round(histogram_quantile(0.8, rate(native{kind!="gauge"}${range})), 0.001)`,
      gauge: `round(histogram_sum(rate(native{kind="gauge"}${range})), 0.001)`,
    };
    for (const [what, expr] of Object.entries(queries)) {
      const { error, warnings, data } = await query(url, expr, endSeconds);
      if (error !== undefined || /incomplete answer/.test(String(warnings)))
        throw new Error(`${expr}: ${error ?? warnings}`);
      // Only this warning shows that a histogram is still a gauge.
      assert.equal(/not a counter/.test(String(warnings)), what === 'gauge', `${name}: ${expr}: ${warnings}`);
      const keyOf = ({ metric }: Results[string][number]): string => `${metric['kind']} ${metric['detail']}`;
      results[`${name} ${what}`] = data.result.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
    }
  }
  return results;
}

/** Waits for complete results; the first such results must be right. */
export function assertHistograms(node: TestNode, expected: Results): Promise<void> {
  return node.waitFor('complete results', async () => {
    for (const [key, series] of Object.entries(await readHistograms(node)))
      assert.deepEqual({ [key]: series }, { [key]: expected[key] });
    return true;
  });
}
