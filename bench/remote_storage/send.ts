/**
 * The CPU time that remote write adds per sample, beside Prometheus. Each server is pushed the same samples twice, once
 * with a destination that discards them; the figure is the difference. TORCHRING_BENCH_ROUNDS sets the length.
 */

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeRemoteWrite } from '../../src/formats/remote/testing/encode_write.ts';
import { freePorts, peersDirectory } from '../../src/lib/base/testing/peer.ts';
import { until } from '../../src/lib/base/testing/until.ts';
import { metricSum } from '../../test/e2e/remote_storage/receivers.ts';
import type { Figure } from '../figure.ts';
import { type PeerProcess, singleNode, startMeasured, startProcess } from '../peers/process.ts';
import { Batches } from '../workload/batches.ts';
import { DataSet } from '../workload/data_set.ts';

type Server = 'torchring' | 'prometheus';

interface Round {
  readonly bodies: readonly Uint8Array[];
  readonly samples: number;
}

const series = 20_000;
const rounds = Number(process.env['TORCHRING_BENCH_ROUNDS'] ?? 50);
const warmUpRounds = 30;
/** The sender may fall this many rounds behind, which its memory queue holds. */
const roundsPerWait = 10;

/** Timestamps lie ahead, since Prometheus sends nothing from before its start: all servers start within eight minutes. */
function makeRounds(): Round[] {
  const data = new DataSet({ series, startMs: Date.now() + 480_000, intervalMs: 100 });
  const batches = new Batches();
  return Array.from({ length: warmUpRounds + rounds }, () => {
    let samples = 0;
    const bodies = Array.from(data.round(), (scrape) => {
      samples += scrape.values.length;
      return encodeRemoteWrite(batches.batch(scrape));
    });
    return { bodies, samples };
  });
}

async function start(server: Server, directory: string): Promise<PeerProcess> {
  if (server === 'torchring') return startMeasured(await singleNode(directory, { name: 'data' }));
  const [port = 0] = await freePorts(1);
  const flags = [
    `--config.file=${directory}/prometheus.yml`,
    `--storage.tsdb.path=${directory}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
    '--web.enable-remote-write-receiver',
  ];
  return startProcess({
    program: server,
    flags,
    port,
    readyPath: '/-/ready',
    logFile: join(directory, 'log'),
  });
}

/** Microseconds of CPU per pushed sample. */
async function cost(server: Server, load: readonly Round[], destination?: object): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-bench-send-'));
  const config = {
    global: { external_labels: { cluster: 'bench' } },
    remote_write: destination ? [destination] : [],
  };
  writeFileSync(join(directory, 'prometheus.yml'), JSON.stringify(config));
  const peer = await start(server, directory);
  try {
    let pushed = 0;
    let before = { pushed, cpuSeconds: 0 };
    for (const [round, { bodies, samples }] of load.entries()) {
      if (round === warmUpRounds) before = { pushed, cpuSeconds: peer.usage().cpuSeconds };
      await Promise.all(bodies.map((body) => push(peer, body)));
      pushed += samples;
      if ((round + 1) % roundsPerWait > 0) continue;
      await until(
        `${server} sends`,
        async () => {
          const sent = await metricSum(peer.url, 'prometheus_remote_storage_samples_total');
          // The last batch waits for its deadline.
          if (destination === undefined || sent > pushed - series) return true;
          await new Promise((resolve) => setTimeout(resolve, 1000));
          return undefined;
        },
        { intervalMs: 100 },
      );
    }
    return ((peer.usage().cpuSeconds - before.cpuSeconds) * 1e6) / (pushed - before.pushed);
  } finally {
    await peer.kill();
    rmSync(directory, { recursive: true });
  }
}

async function push({ url }: PeerProcess, body: Uint8Array): Promise<void> {
  const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
  const response = await fetch(`${url}/api/v1/write`, { method: 'POST', headers, body });
  if (!response.ok) throw new Error(await response.text());
}

export default async function* sendCost(): AsyncGenerator<Figure> {
  const sink = createServer((request, response) => {
    const written = { 'x-prometheus-remote-write-samples-written': 1_000_000 };
    request.resume().on('end', () => response.writeHead(204, written).end());
  }).listen(0, '127.0.0.1');
  await once(sink, 'listening');
  const url = `http://127.0.0.1:${(sink.address() as AddressInfo).port}/`;
  try {
    const load = makeRounds();
    const ours = await cost('torchring', load);
    const theirs = peersDirectory === '' ? undefined : await cost('prometheus', load);
    const beside = (value: number | undefined): object =>
      value === undefined ? {} : { peer: 'Prometheus', peerValue: value };
    yield { figure: 'receiving alone', value: ours, unit: 'µs/sample', ...beside(theirs) };
    for (const protobuf_message of ['prometheus.WriteRequest', 'io.prometheus.write.v2.Request']) {
      const destination = { url, protobuf_message };
      const value = (await cost('torchring', load, destination)) - ours;
      const peerValue =
        theirs === undefined ? undefined : (await cost('prometheus', load, destination)) - theirs;
      yield { figure: `sending ${protobuf_message}`, value, unit: 'µs/sample', ...beside(peerValue) };
    }
  } finally {
    sink.close().closeAllConnections();
  }
}
