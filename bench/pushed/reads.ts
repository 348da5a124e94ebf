/**
 * Remote read and federation of 80,000 float series and of 20,000 native histograms, with 120 samples each in the head: the mean CPU
 * time of five requests after one to warm up, and the peak memory. The run fails if a response differs between programs.
 */
import { createHash } from 'node:crypto';
import { readChunk } from '../../src/formats/prometheus_files/chunks/chunk.ts';
import { Samples } from '../../src/formats/prometheus_files/samples.ts';
import { chunkedSeries, encodeReadRequest, sampledSeries } from '../../src/formats/remote/read/client.ts';
import { uncompressBody } from '../../src/formats/remote/snappy.ts';
import { snappyCompress } from '../../src/lib/base/index.ts';
import { hashHistogram, MatchType, type SeriesColumns } from '../../src/lib/model/index.ts';
import type { Figure } from '../figure.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { Comparison, deadlineMs, Program } from './support/programs.ts';
import { chosenSamples, counters, encodeWrites, ingest, latencies, type Writes } from './support/writes.ts';

const runs = 5;
const bytesMax = 1 << 30;
const protobuf = 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited';

interface Read {
  readonly path: string;
  readonly init: RequestInit;
  /** The same for responses with the same samples. */
  readonly digestOf: (body: Uint8Array) => string;
}

function digestOfSeries(all: Iterable<SeriesColumns>): string {
  const digests: string[] = [];
  for (const { labels, timestamps, values, histograms } of all) {
    const hash = createHash('sha1').update(`${labels}`).update(timestamps);
    hash.update(
      histograms
        ?.toArray()
        .map((one) => one && hashHistogram(one))
        .join() ?? values,
    );
    digests.push(hash.digest('hex'));
  }
  // Prometheus does not sort a response of samples.
  return digests.sort().join();
}

function* streamedSeries(body: Uint8Array): Generator<SeriesColumns> {
  for (const { labels, chunks } of chunkedSeries(body, bytesMax)) {
    const samples = new Samples();
    for (const { encoding, data } of chunks) readChunk(encoding, data, 0, data.length, samples);
    yield samples.columns(labels);
  }
}

function readsOf({ firstMs, lastMs }: Writes, accept: string): Record<string, Read> {
  const matchers = [{ type: MatchType.Equal, name: '__name__', value: 'x' }];
  const streamed = encodeReadRequest({ matchers, fromMs: firstMs, toMs: lastMs }).slice();
  // The last four bytes list the accepted response types, without which a server sends samples.
  const sampled = snappyCompress(uncompressBody(streamed, bytesMax).subarray(0, -4));
  const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
  return {
    federation: {
      path: '/federate?match[]=x',
      init: { headers: { accept } },
      digestOf: (body) => createHash('sha1').update(body).digest('hex'),
    },
    'streamed read': {
      path: '/api/v1/read',
      init: { method: 'POST', headers, body: streamed },
      digestOf: (body) => digestOfSeries(streamedSeries(body)),
    },
    'read of samples': {
      path: '/api/v1/read',
      init: { method: 'POST', headers, body: sampled },
      digestOf: (body) => digestOfSeries(sampledSeries(body, bytesMax)),
    },
  };
}

async function bodyOf({ name, url }: Program, { path, init }: Read): Promise<Uint8Array> {
  const response = await fetch(`${url}${path}`, { ...init, signal: AbortSignal.timeout(deadlineMs) });
  if (!response.ok) throw new Error(`${name}: ${path}: ${response.status} ${await response.text()}`);
  const body = new Uint8Array(await response.arrayBuffer());
  if (body.length === 0) throw new Error(`${name}: ${path}: the response is empty`);
  return body;
}

export default async function* reads(): AsyncGenerator<Figure> {
  const series = chosenSeries(80_000);
  for (const [kind, count, samplesOf, accept] of [
    ['floats', series, counters, 'text/plain'],
    ['histograms', Math.ceil(series / 4), latencies, protobuf],
  ] as const) {
    const writes = encodeWrites(count, chosenSamples(120), samplesOf);
    const comparison = new Comparison();
    // Federation must still find the samples when the last program has its turn.
    for await (const program of Program.each(['Prometheus', '1 node'], () => [
      '--query.lookback-delta=15m',
    ])) {
      await ingest(program, writes);
      for (const [what, read] of Object.entries(readsOf(writes, accept))) {
        const digest = read.digestOf(await bodyOf(program, read));
        comparison.check(program, what, digest, (a, b) =>
          a === b ? undefined : `the ${kind} are not the same`,
        );
        const beforeMs = program.cpuMs();
        for (let run = 0; run < runs; run++) await bodyOf(program, read);
        yield comparison.figure(program, `${kind}, ${what}, CPU`, (program.cpuMs() - beforeMs) / runs, 'ms');
        yield comparison.figure(
          program,
          `${kind}, ${what}, peak memory`,
          program.megabytes('peakBytes'),
          'MB',
        );
      }
    }
  }
}
