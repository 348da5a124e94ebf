/**
 * Remote write 2.0 with 60 samples per series: 200,000 counters, or a quarter as many native histograms or counters with exemplars.
 * Each program receives them, and in a second run also sends them to a destination that discards them. The CPU of sending is
 * the difference. TORCHRING_BENCH_ROWS chooses among `floats`, `native histograms` and `exemplars`.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ProtoReader } from '../../src/formats/remote/proto_reader.ts';
import { uncompressBody } from '../../src/formats/remote/snappy.ts';
import { until } from '../../src/lib/base/testing/until.ts';
import type { Figure } from '../figure.ts';
import { hasRow } from '../peers/side_by_side.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { Comparison, deadlineMs, Program } from './support/programs.ts';
import { assertExemplars } from './support/queries.ts';
import { chosenSamples, counters, ingest, latencies } from './support/writes.ts';
import { encodeWrites2, type Load2, protobufMessage, route2 } from './support/writes_2.ts';

const names = ['Prometheus', '1 node'] as const;

export default async function* remoteWrite2(): AsyncGenerator<Figure> {
  const [series, rounds] = [chosenSeries(200_000), chosenSamples(60)];
  yield* measure('floats', { series, rounds, samplesOf: counters });
  yield* measure('native histograms', { series: series / 4, rounds, samplesOf: latencies });
  yield* measure('exemplars', { series: series / 4, rounds, samplesOf: counters, hasExemplars: true });
}

async function* measure(what: string, load: Load2): AsyncGenerator<Figure> {
  if (!hasRow(what)) return;
  const writes = encodeWrites2(load);
  const flags = load.hasExemplars ? ['--enable-feature=exemplar-storage'] : [];
  const comparison = new Comparison();
  const receiving = new Map<string, number>();
  const figures = (program: Program, direction: string, seconds: number): Figure[] => [
    comparison.figure(program, `${direction} ${what}, CPU`, seconds, 's'),
    comparison.figure(program, `${direction} ${what}, memory`, program.megabytes('residentBytes'), 'MB'),
  ];
  for await (const program of Program.each(names, () => flags)) {
    const seconds = await ingest(program, writes, route2);
    receiving.set(program.name, seconds);
    yield* figures(program, 'receiving', seconds);
    if (load.hasExemplars) await assertExemplars(program);
  }
  let received = 0;
  const destination = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk) => chunks.push(chunk));
    request.on('end', () => {
      received += samplesOf(Buffer.concat(chunks));
      for (const kind of ['samples', 'histograms', 'exemplars'])
        response.setHeader(`x-prometheus-remote-write-${kind}-written`, writes.samples);
      response.writeHead(204).end();
    });
  }).listen(0, '127.0.0.1');
  await once(destination, 'listening');
  const url = `http://127.0.0.1:${(destination.address() as AddressInfo).port}/`;
  const queue = {
    url,
    protobuf_message: protobufMessage,
    send_exemplars: true,
    send_native_histograms: true,
  };
  try {
    for await (const program of Program.each(names, () => flags, { remote_write: [queue] })) {
      received = 0;
      const seconds = await program.cpuSecondsOf(async () => {
        await ingest(program, writes, route2);
        const isSent = async () => received >= writes.samples || undefined;
        await until('all samples are sent', isSent, { withinMs: deadlineMs, intervalMs: 250 });
      });
      yield* figures(program, 'sending', seconds - (receiving.get(program.name) as number));
    }
  } finally {
    destination.close().closeAllConnections();
  }
}

/** Counts the floats and histograms of a request. */
function samplesOf(body: Uint8Array): number {
  const reader = new ProtoReader(uncompressBody(body, 2 ** 28));
  const [seriesTag, sampleTag, histogramTag] = [0x2a, 0x12, 0x1a];
  let samples = 0;
  for (let seriesEnd = 0; reader.at < reader.length;) {
    const tag = reader.tag(reader.length);
    if (tag === sampleTag || tag === histogramTag) samples++;
    if (tag === seriesTag && reader.at > seriesEnd) seriesEnd = reader.window(reader.length);
    else reader.skip(tag, reader.length);
  }
  return samples;
}
