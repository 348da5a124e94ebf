/** The remote write requests of a real Prometheus agent that scrapes the cluster. They are recorded once, and kept under `.cache/`. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { deserialize, serialize } from 'node:v8';
import { ProtoReader } from '../../../src/formats/remote/proto_reader.ts';
import { snappyCompress, snappyUncompress } from '../../../src/lib/base/index.ts';
import { freePorts, peerPath } from '../../../src/lib/base/testing/peer.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { progress } from '../../figure.ts';
import { startProcess } from '../../peers/process.ts';
import { numberIn } from '../../peers/variables.ts';
import { clusterTargets } from './cluster.ts';
import { serveTargets } from './exporters.ts';
import { intervalMs, tickOf } from './series.ts';

/** Each round of scrapes is cut into requests at other places. */
export const recordedMs: number = 3 * intervalMs;
const cacheDirectory = join(import.meta.dirname, '../../../.cache/recordings');
const bodyBytesMax = 1 << 26;
const tag = { series: 0x0a, sample: 0x12, time: 0x10 };
/** A present-day timestamp takes this many bytes as a varint. */
const timeBytes = 6;

export interface WriteRequest {
  readonly body: Uint8Array<ArrayBuffer>;
  readonly samples: number;
  /** The requests that hold the previous samples of its series, as distances back from this one. */
  readonly follows: readonly number[];
}

export interface Recording {
  readonly series: number;
  readonly firstMs: number;
  readonly requests: readonly WriteRequest[];
}

/**
 * `scale` is that of `clusterTargets`. Prometheus divides the series among its `queues` by hash, so with more queues a request
 * holds fewer series of more targets, and reaches more shards.
 */
export async function recordingOf(
  scale: number,
  queues: number = numberIn('QUEUES', 8, 1),
): Promise<Recording> {
  const file = join(cacheDirectory, `kubernetes-${scale}-${queues}.v8`);
  if (!existsSync(file)) {
    progress(`Recording the requests of Prometheus into ${file}; this takes two minutes`);
    const recording = await record(scale, queues);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(`${file}.${process.pid}`, serialize(recording));
    await rename(`${file}.${process.pid}`, file);
  }
  return deserialize(await readFile(file)) as Recording;
}

/** Repeats the recording with later timestamps, so that the last of `count` requests ends about now. Returns them by their index. */
export function looped({ requests, firstMs }: Recording, count: number): (index: number) => WriteRequest {
  const startMs = Math.floor(Date.now() - (count / requests.length) * recordedMs - intervalMs);
  return (index) => {
    const request = requests[index % requests.length] as WriteRequest;
    const shiftMs = startMs - firstMs + Math.floor(index / requests.length) * recordedMs;
    const message = snappyUncompress(request.body, bodyBytesMax);
    forEachSample(message, ({ timeMs, timeAt }) => {
      for (let i = 0, rest = timeMs + shiftMs; i < timeBytes; i++, rest = Math.floor(rest / 128))
        message[timeAt + i] = (rest % 128) | (rest < 128 ? 0 : 128);
    });
    return { ...request, body: snappyCompress(message) };
  };
}

/** The requests of so many repetitions of the recording for a warm-up, and of those that follow it. */
export function repeated(
  recording: Recording,
  repetitions: { readonly warmUp: number; readonly measured: number },
): { readonly warmUp: WriteRequest[]; readonly measured: WriteRequest[] } {
  const { length } = recording.requests;
  const count = (repetitions.warmUp + repetitions.measured) * length;
  const requestAt = looped(recording, count);
  const all = Array.from({ length: count }, (_, index) => requestAt(index));
  return {
    warmUp: all.slice(0, repetitions.warmUp * length),
    measured: all.slice(repetitions.warmUp * length),
  };
}

interface Sample {
  /** Offsets in the message. */
  readonly labelsAt: number;
  readonly labelsEnd: number;
  readonly timeAt: number;
  readonly timeMs: number;
}

/** Prometheus writes a series' labels, and then its one sample. */
function forEachSample(message: Uint8Array, visit: (sample: Sample) => void): void {
  const reader = new ProtoReader(message);
  const find = (wanted: number, end: number): number => {
    for (;;) {
      const fieldAt = reader.at;
      const found = reader.tag(end);
      if (found === wanted) return fieldAt;
      reader.skip(found, end);
    }
  };
  while (reader.at < message.length) {
    find(tag.series, message.length);
    const end = reader.window(message.length);
    const labelsAt = reader.at;
    const labelsEnd = find(tag.sample, end);
    const timeAt = find(tag.time, reader.window(end)) + 1;
    visit({ labelsAt, labelsEnd, timeAt, timeMs: reader.integer(end) });
    reader.seek(end);
  }
}

async function record(scale: number, queues: number): Promise<Recording> {
  const targets = clusterTargets({ scale, churn: 0, createdMs: Date.now() - 86_400_000 });
  await using scope = new AsyncDisposableStack();
  const directory = await mkdtemp(join(tmpdir(), 'torchring-bench-recording-'));
  scope.defer(() => rm(directory, { recursive: true, force: true }));
  const { scrapeConfigs } = scope.adopt(await serveTargets(targets), ({ close }) => close());
  const receiver = new Receiver();
  const url = await receiver.listen(scope);
  const config = {
    global: { scrape_interval: `${intervalMs}ms`, scrape_timeout: `${intervalMs}ms` },
    scrape_configs: scrapeConfigs,
    // The number is fixed, so that the load of this machine does not change how the targets are mixed.
    remote_write: [
      { url, queue_config: { min_shards: queues, max_shards: queues }, metadata_config: { send: false } },
    ],
  };
  await writeFile(join(directory, 'prometheus.yml'), JSON.stringify(config));
  const [port = 0] = await freePorts(1);
  const flags = [
    '--agent',
    `--config.file=${join(directory, 'prometheus.yml')}`,
    `--storage.agent.path=${join(directory, 'data')}`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  const start = { program: peerPath('prometheus'), flags, port, logFile: join(directory, 'log') };
  scope.adopt(await startProcess({ ...start, readyPath: '/-/ready' }), (agent) => agent.kill());
  await until('Prometheus has sent its scrapes', () => receiver.isFull, { withinMs: 4 * recordedMs });
  const recording = { ...linked(receiver.bodies), firstMs: receiver.firstMs };
  const tick = tickOf(Date.now());
  const exposed = targets
    .flatMap(({ slots }) => slots)
    .reduce((sum, slot) => sum + slot(tick).series.length, 0);
  if (recording.series < exposed)
    throw new Error(`Prometheus sent ${recording.series} of ${exposed} series; record on an idle machine`);
  return recording;
}

/** Keeps requests for as long as their samples span less than `recordedMs`, so that a repetition overlaps none. */
class Receiver {
  readonly bodies: Uint8Array<ArrayBuffer>[] = [];
  firstMs: number = Number.POSITIVE_INFINITY;
  isFull = false;

  async listen(scope: AsyncDisposableStack): Promise<string> {
    const server = createServer(async (request, response) => {
      // The agent is killed in the middle of a request.
      const body = await buffer(request).catch(() => undefined);
      if (body !== undefined) this.#add(new Uint8Array(body));
      response.writeHead(204).end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    scope.defer(() => server.close().closeAllConnections());
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  }

  #add(body: Uint8Array<ArrayBuffer>): void {
    forEachSample(snappyUncompress(body, bodyBytesMax), ({ timeMs }) => {
      this.firstMs = Math.min(this.firstMs, timeMs);
      this.isFull ||= timeMs >= this.firstMs + recordedMs;
    });
    if (!this.isFull) this.bodies.push(body);
  }
}

/** Finds which requests share series. It reads them twice, because the first ones follow the last when the recording repeats. */
function linked(bodies: readonly Uint8Array<ArrayBuffer>[]): Pick<Recording, 'series' | 'requests'> {
  const lastRequestOf = new Map<string, number>();
  const twice = [...bodies, ...bodies].map((body, index) => {
    const message = Buffer.from(snappyUncompress(body, bodyBytesMax));
    const follows = new Set<number>();
    let samples = 0;
    forEachSample(message, ({ labelsAt, labelsEnd }) => {
      const series = message.toString('latin1', labelsAt, labelsEnd);
      const last = lastRequestOf.get(series) ?? index;
      if (last < index) follows.add(index - last);
      lastRequestOf.set(series, index);
      samples++;
    });
    return { body, samples, follows: [...follows] };
  });
  return { series: lastRequestOf.size, requests: twice.slice(bodies.length) };
}
