/**
 * Four days of 20,000 series of random floats, on 400 instances at 15 s, sent by remote write to one program at a time, as fast
 * as it takes them. A refused write fails the run. Bytes written are those of /proc/PID/io, so this needs Linux.
 *
 * TORCHRING_BENCH_SERIES and TORCHRING_BENCH_DAYS change the size; 36 days are about 30 GB. TORCHRING_BENCH_ONLY chooses among
 * `Prometheus`, `VictoriaMetrics` and `Torchring node`.
 */
import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '../../src/lib/base/index.ts';
import { peersDirectory } from '../../src/lib/base/testing/peer.ts';
import { Labels } from '../../src/lib/model/index.ts';
import type { Figure } from '../figure.ts';
import { startPeer } from '../peers/alone.ts';
import { send } from '../peers/measure.ts';
import { type Peer, prometheus, torchringNode, victoriaMetrics } from '../peers/peer.ts';
import { bytesBelow, type PeerProcess } from '../peers/process.ts';
import { bodies } from '../peers/requests.ts';
import { isChosen } from '../peers/side_by_side.ts';
import type { Scrape, ScrapeSource } from '../workload/data_set.ts';
import { chosenSeries } from './support/size.ts';

const dayMs = 86_400_000;
const intervalMs = 15_000;
const seriesPerInstance = 50;
const days = Number(process.env['TORCHRING_BENCH_DAYS'] ?? 4);
/** A program has finished its compactions when it writes less than this in that time. */
const atRest = { bytes: 1e6, ms: 5000, checksMax: 360 } as const;

const bytesWritten = 'bytes written';
const slowestWrite = 'slowest write';

class Instances implements ScrapeSource {
  nowMs: number = Math.floor(Date.now() / dayMs - days) * dayMs;
  readonly #random = seededRandom(1);
  readonly #targets = Array.from(
    { length: Math.ceil(chosenSeries(20_000) / seriesPerInstance) },
    (_, index) => ({
      index,
      series: Array.from({ length: seriesPerInstance }, (_, i) =>
        Labels.fromRecord({ __name__: `metric_${i}`, job: 'app', instance: `host-${index}` }),
      ),
    }),
  );

  *round(): Generator<Scrape> {
    for (const target of this.#targets) {
      // The root fills all bits of the mantissa.
      const values = new Float64Array(seriesPerInstance).map(() => Math.sqrt(this.#random.next()));
      yield { target, timeMs: this.nowMs, values };
    }
    this.nowMs += intervalMs;
  }
}

export default async function* volume(): AsyncGenerator<Figure> {
  const limits = new Map([[slowestWrite, 2]]);
  for (const peer of [prometheus, victoriaMetrics, torchringNode]) {
    if (!isChosen(peer.name) || !existsSync(resolve(peersDirectory, peer.program))) continue;
    const root = await mkdtemp(join(tmpdir(), 'torchring-bench-volume-'));
    try {
      for await (const row of measure(peer, join(root, 'data'))) {
        if (peer === prometheus && row.figure === bytesWritten) limits.set(bytesWritten, row.value * 1.5);
        const max = peer === torchringNode ? limits.get(row.figure) : undefined;
        yield { ...row, figure: `${peer.name}: ${row.figure}`, ...(max !== undefined && { max }) };
      }
    } finally {
      await rm(root, { recursive: true, force: true });
    }
  }
}

async function* measure(peer: Peer, directory: string): AsyncGenerator<Figure> {
  const flags = peer === torchringNode ? ['--storage.tsdb.retention.time=1y'] : [];
  const running = await startPeer(peer, directory, flags);
  try {
    yield* feed(running, `${running.url}${peer.writePath}`);
    await untilAtRest(running);
    yield { figure: bytesWritten, value: writtenBy(running) / 1e6, unit: 'MB' };
    yield { figure: 'CPU', value: running.usage().cpuSeconds, unit: 's' };
    yield { figure: 'peak memory', value: running.usage().peakBytes / 1e6, unit: 'MB' };
  } finally {
    await running.stop();
  }
  yield { figure: 'on disk at the end', value: (await bytesBelow(directory)) / 1e6, unit: 'MB' };
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  yield { figure: 'files', value: entries.filter((entry) => entry.isFile()).length, unit: 'files' };
  const restarted = await startPeer(peer, directory, flags);
  await restarted.stop();
  yield { figure: 'restart, until ready', value: restarted.readyMs / 1000, unit: 's' };
}

async function* feed(running: PeerProcess, url: string): AsyncGenerator<Figure> {
  const instances = new Instances();
  let slowestMs = 0;
  for (let day = 0; day < days; day++) {
    const before = writtenBy(running);
    for (const { bytes } of bodies(instances, (Math.min(1, days - day) * dayMs) / intervalMs)) {
      const beganMs = performance.now();
      await send(url, new Uint8Array(bytes));
      slowestMs = Math.max(slowestMs, performance.now() - beganMs);
    }
    yield {
      figure: `${bytesWritten} on day ${day + 1}`,
      value: (writtenBy(running) - before) / 1e6,
      unit: 'MB',
    };
  }
  yield { figure: slowestWrite, value: slowestMs / 1000, unit: 's' };
}

function writtenBy({ pid }: PeerProcess): number {
  return Number(/^write_bytes: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
}

async function untilAtRest(running: PeerProcess): Promise<void> {
  for (let check = 0; check < atRest.checksMax; check++) {
    const before = writtenBy(running);
    await sleep(atRest.ms);
    if (writtenBy(running) - before < atRest.bytes) return;
  }
  throw new Error(`${running.url} was still writing after ${(atRest.checksMax * atRest.ms) / 1000} s`);
}
