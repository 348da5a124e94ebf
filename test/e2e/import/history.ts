/** Makes a real Prometheus write a data directory with everything that an import must cope with, and reads raw samples. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { create, toBinary } from '@bufbuild/protobuf';
import { ReadRequestSchema } from '../../../proto/gen/prometheus/remote_pb.ts';
import { LabelMatcher_Type } from '../../../proto/gen/prometheus/types_pb.ts';
import {
  addRaw,
  assertSameSamples,
  filtered,
  ordered,
  type RawSamples,
} from '../../../src/bulk/migrate/testing/raw_samples.ts';
import { RemoteWriteDecoder } from '../../../src/formats/remote/index.ts';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { ByteReader, seededRandom, snappyCompress, snappyUncompress } from '../../../src/lib/base/index.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import {
  FloatHistogram,
  HistogramColumn,
  Labels,
  staleNaNBits,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../../src/lib/model/index.ts';
import { startReal } from '../../compatibility/peers/programs.ts';
import { ownMetric } from '../../compatibility/peers/remote_write.ts';
import type { Server } from '../../harness/child.ts';
import { type Cleanup, testDirectory } from '../../harness/nodes.ts';

const hourMs = 3_600_000;
const requestMs = hourMs / 2;
/** The last hour has this interval, so that the head fills chunks. */
const denseStepMs = 15_000;
const sizeMax = 2 ** 28;

export interface HistoryOptions {
  readonly program: string;
  /** Prometheus 2 has no UTF-8 names, custom buckets or, in early releases, zstd. */
  readonly isVersion3: boolean;
  readonly startMs: number;
  readonly hours: number;
  readonly stepMs: number;
  readonly instances: number;
}

export interface History {
  readonly prometheus: Server;
  readonly directory: string;
  /** What was written and not deleted. Prometheus returns the same. */
  readonly expected: RawSamples;
}

const oddValues = new Float64Array(
  BigUint64Array.of(
    0n,
    1n << 63n,
    1n,
    staleNaNBits,
    0x7ff8_0000_0000_0001n,
    0xfff0_0000_0000_0000n,
    0x7fef_ffff_ffff_ffffn,
  ).buffer,
);

/** Leaves Prometheus running, with compacted and overlapping blocks, a checkpoint, a WBL and tombstones. */
export async function writeHistory(context: Cleanup, options: HistoryOptions): Promise<History> {
  const { startMs, hours, stepMs } = options;
  const directory = testDirectory(context);
  const prometheus = await startPrometheus(
    context,
    options.program,
    directory,
    options.isVersion3 ? ['--storage.tsdb.wal-compression-type=zstd'] : [],
  );
  const endMs = startMs + hours * hourMs;
  const random = seededRandom(1);
  const written: RawSamples = {};
  const write = (batch: WriteBatch): Promise<void> => {
    addBatch(written, batch);
    return post(prometheus.url, batch);
  };
  let step = 0;
  for (let fromMs = startMs; fromMs < endMs; fromMs += requestMs) {
    const batch = new WriteBatchBuilder();
    for (
      let timeMs = fromMs;
      timeMs < fromMs + requestMs;
      timeMs += fromMs < endMs - hourMs ? stepMs : denseStepMs
    ) {
      for (let instance = 0; instance < options.instances; instance++) {
        addScrape(
          batch,
          options,
          instance,
          step,
          timeMs + random.below(3) * random.below(500),
          random.next(),
        );
      }
      step++;
    }
    await write(batch.finish());
    if (fromMs === startMs + 4 * hourMs) await write(outOfOrder([startMs + hourMs, startMs + 2 * hourMs]));
    await until('the head is compacted', async () => {
      const minMs = await ownMetric(prometheus, 'prometheus_tsdb_head_min_time');
      return (
        (await ownMetric(prometheus, 'prometheus_tsdb_head_max_time')) - minMs <= 3 * hourMs || undefined
      );
    });
  }
  // A deletion waits for the running compaction, after which no other starts.
  const [fromMs, toMs] = [endMs - 5 * hourMs, endMs - hourMs / 2];
  await deleteSeries(prometheus.url, '{__name__=~"random|latency_seconds",instance="host-0"}', fromMs, toMs);
  await deleteSeries(prometheus.url, 'pod_info{pod="pod-1"}', startMs, endMs);
  await write(outOfOrder([startMs + 3 * hourMs, endMs - hourMs / 4]));
  const isDeleted = (series: string, timeMs: number): boolean =>
    series.includes('"pod-1"') ||
    (/^(random|latency_seconds)\{instance="host-0"/.test(series) && timeMs >= fromMs && timeMs <= toMs);
  const expected = filtered(ordered(written), (series, timeMs) => !isDeleted(series, timeMs));
  // Remote read loses the sign of -0 and the bounds of custom buckets, and in Prometheus 2 all histograms.
  const lossy = options.isVersion3 ? /^(odd|custom)/ : /^(odd|latency|queue)/;
  const comparable = (samples: RawSamples): RawSamples => filtered(samples, (series) => !lossy.test(series));
  assertSameSamples(comparable(await readRaw(prometheus.url, 'app')), comparable(expected));
  return { prometheus, directory, expected };
}

export async function startPrometheus(
  context: Cleanup,
  program: string,
  directory: string,
  flags: readonly string[] = [],
  moreConfig = '',
): Promise<Server> {
  const config = join(testDirectory(context), 'prometheus.yml');
  writeFileSync(config, `storage: { tsdb: { out_of_order_time_window: 7d } }\n${moreConfig}`);
  const [port = 0] = await freePorts(1);
  return startReal(context, program, port, [
    `--config.file=${config}`,
    `--storage.tsdb.path=${directory}`,
    '--web.enable-remote-write-receiver',
    '--web.enable-admin-api',
    '--enable-feature=native-histograms',
    ...flags,
  ]);
}

function addScrape(
  batch: WriteBatchBuilder,
  options: HistoryOptions,
  instance: number,
  step: number,
  timeMs: number,
  chance: number,
): void {
  const series = (name: string, more: Readonly<Record<string, string>> = {}): Labels =>
    Labels.fromRecord({ __name__: name, job: 'app', instance: `host-${instance}`, ...more });
  batch.add(series('requests_total'), timeMs, (step % 300) * 7);
  batch.add(series('random', { text: 'a"b\\c\nü' }), timeMs, (chance - 0.5) * 10 ** (step % 20));
  batch.addFrom(series('odd'), timeMs, oddValues, step % oddValues.length);
  batch.add(series('size_bucket', { le: options.isVersion3 ? '1.0' : '1' }), timeMs, step);
  const pod = series('pod_info', { pod: `pod-${Math.floor(step / 40)}` });
  if (step % 40 === 39) batch.addFrom(pod, timeMs, oddValues, 3);
  else batch.add(pod, timeMs, 1);
  if (step % 97 === 0) batch.add(series('rare'), timeMs, step);
  batch.addHistogram(
    series('latency_seconds'),
    timeMs,
    step % 50 === 49 ? FloatHistogram.stale : histogram(step, true),
  );
  batch.addHistogram(series('queue_length'), timeMs, histogram(step, false).withHint(3));
  if (!options.isVersion3) return;
  batch.add(series('dotted.näme', { 'a label': 'x' }), timeMs, step);
  const custom = { schema: -53, zeroThreshold: 0, customValues: Float64Array.of(0.1, 1.0001, 40_000, 1e9) };
  const buckets = {
    positiveSpans: [{ offset: 1, length: 2 }],
    positiveBuckets: Float64Array.of(step, 2 ** 40),
  };
  const fields = { ...custom, ...buckets, count: step + 2 ** 40, sum: chance, isInteger: instance % 2 === 0 };
  batch.addHistogram(series('custom_seconds', { job: 'custom' }), timeMs, new FloatHistogram(fields));
}

/** Gains buckets, resets every 70 steps and changes its schema. */
function histogram(step: number, isInteger: boolean): FloatHistogram {
  const age = step % 70;
  const unit = isInteger ? 1 : 0.3;
  const positiveBuckets = Float64Array.from(
    { length: 2 + (age >> 4) },
    (_, i) => unit * (age + 1) * (1 + ((i * 37) % 11) ** 3),
  );
  const negativeBuckets = Float64Array.of(unit * age);
  return new FloatHistogram({
    schema: step % 210 < 70 ? 3 : -1,
    zeroThreshold: step % 140 < 70 ? 2 ** -128 : 0.001,
    zeroCount: unit * age,
    count: positiveBuckets.reduce((sum, count) => sum + count, 2 * unit * age),
    sum: age * 1.1,
    positiveSpans: [
      { offset: -2, length: 1 },
      { offset: 4, length: positiveBuckets.length - 1 },
    ],
    positiveBuckets,
    negativeSpans: [{ offset: 1, length: 1 }],
    negativeBuckets,
    isInteger,
  });
}

function outOfOrder(timesMs: readonly number[]): WriteBatch {
  const batch = new WriteBatchBuilder();
  for (const name of ['requests_total', 'only_out_of_order']) {
    const labels = Labels.fromRecord({ __name__: name, job: 'app', instance: 'host-0' });
    for (const timeMs of timesMs) for (let i = 0; i < 40; i++) batch.add(labels, timeMs + 2001 + i, -1 - i);
  }
  return batch.finish();
}

export async function post(url: string, batch: WriteBatch): Promise<void> {
  const response = await fetch(`${url}/api/v1/write`, { method: 'POST', body: encodeRemoteWrite(batch) });
  assert.equal(response.status, 204, await response.text());
}

async function deleteSeries(url: string, selector: string, fromMs: number, toMs: number): Promise<void> {
  const query = new URLSearchParams({
    'match[]': selector,
    start: String(fromMs / 1000),
    end: String(toMs / 1000),
  });
  const response = await fetch(`${url}/api/v1/admin/tsdb/delete_series?${query}`, { method: 'POST' });
  assert.equal(response.status, 204, await response.text());
}

/** All samples of the jobs that match a regex, through remote read, which unlike a query returns staleness markers and the bits of NaNs. */
export async function readRaw(url: string, jobs: string): Promise<RawSamples> {
  const query = {
    startTimestampMs: 0n,
    endTimestampMs: BigInt(Date.now()),
    matchers: [{ type: LabelMatcher_Type.RE, name: 'job', value: jobs }],
  };
  const body = snappyCompress(toBinary(ReadRequestSchema, create(ReadRequestSchema, { queries: [query] })));
  const response = await fetch(`${url}/api/v1/read`, { method: 'POST', body });
  if (!response.ok) assert.fail(await response.text());
  const results = new ByteReader(snappyUncompress(new Uint8Array(await response.arrayBuffer()), sizeMax));
  results.u8();
  // A QueryResult lists its series in the same field as a WriteRequest.
  const { batch, firstError } = new RemoteWriteDecoder({ sizeMax, hashSeed: 1 }).decodeRequest(
    results.block(),
  );
  assert.equal(firstError, undefined);
  const samples: RawSamples = {};
  addBatch(samples, batch);
  return ordered(samples);
}

function addBatch(samples: RawSamples, batch: WriteBatch): void {
  for (const [i, ref] of batch.refs.entries()) {
    addRaw(samples, {
      labels: batch.series.at(ref) as Labels,
      timestamps: batch.timestamps.subarray(i, i + 1),
      values: batch.values.subarray(i, i + 1),
      histograms: HistogramColumn.of([batch.histograms?.at(i) ?? null]),
    });
  }
}
