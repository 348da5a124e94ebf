/**
 * Four days of 20,000 series of random floats, on 400 instances at 15 s, sent by remote write to one program at a time, as fast
 * as it takes them. A refused write fails the run. Bytes written are those of /proc/PID/io, so this needs Linux.
 * A request has 2,000 series with 20 samples each, as in a backfill. With TORCHRING_BENCH_SAMPLES_PER_SERIES=1 it is a live sender's.
 *
 * TORCHRING_BENCH_SERIES and TORCHRING_BENCH_DAYS change the size; 36 days are about 30 GB. TORCHRING_BENCH_ONLY chooses among
 * `Prometheus`, `VictoriaMetrics` and `Torchring node`. TORCHRING_BENCH_HISTORY_DAYS first writes so many earlier days straight
 * into Torchring's block files, which is much faster than sending them.
 */

import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { peersDirectory } from '../../src/lib/base/testing/peer.ts';
import type { Figure } from '../figure.ts';
import { startPeer } from '../peers/alone.ts';
import { type Peer, prometheus, torchringNode, victoriaMetrics } from '../peers/peer.ts';
import { bytesBelow, type PeerProcess } from '../peers/process.ts';
import { isChosen } from '../peers/side_by_side.ts';
import { writeHistory } from './support/random_history.ts';
import { intervalMs, RandomSender } from './support/random_sender.ts';
import { chosenSeries } from './support/size.ts';

const dayMs = 86_400_000;
const days = Number(process.env['TORCHRING_BENCH_DAYS'] ?? 4);
const historyDays = Number(process.env['TORCHRING_BENCH_HISTORY_DAYS'] ?? 0);
const samplesPerSeries = Number(process.env['TORCHRING_BENCH_SAMPLES_PER_SERIES'] ?? 20);
const series = chosenSeries(20_000);
const startMs = Math.floor(Date.now() / dayMs - days) * dayMs;
/** A program has finished its compactions when it writes less than this in that time. */
const atRest = { bytes: 1e6, ms: 5000, checksMax: 360 } as const;

const bytesWritten = 'bytes written';
const slowestWrite = 'slowest write';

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
  if (peer === torchringNode && historyDays > 0) {
    await (await startPeer(peer, directory, flags)).stop();
    await writeHistory(directory, series, startMs - historyDays * dayMs, startMs);
  }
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
  const { cpuSeconds } = restarted.usage();
  await restarted.stop();
  yield { figure: 'restart, CPU', value: cpuSeconds, unit: 's' };
  yield { figure: 'restart, until ready', value: restarted.readyMs / 1000, unit: 's' };
}

async function* feed(running: PeerProcess, url: string): AsyncGenerator<Figure> {
  const sender = new RandomSender(url, series, samplesPerSeries);
  let slowestMs = 0;
  for (let day = 0; day < days; day++) {
    const before = { written: writtenBy(running), ...running.usage() };
    for (let ms = day * dayMs; ms < Math.min(day + 1, days) * dayMs; ms += intervalMs * samplesPerSeries)
      await sender.sendRound(startMs + ms);
    const { cpuSeconds, residentBytes } = running.usage();
    const when = `on day ${day + 1}`;
    yield {
      figure: `${bytesWritten} ${when}`,
      value: (writtenBy(running) - before.written) / 1e6,
      unit: 'MB',
    };
    yield { figure: `CPU ${when}`, value: cpuSeconds - before.cpuSeconds, unit: 's' };
    yield { figure: `memory ${when}`, value: residentBytes / 1e6, unit: 'MB' };
    yield { figure: `${slowestWrite} ${when}`, value: sender.slowestMs / 1000, unit: 's' };
    slowestMs = Math.max(slowestMs, sender.slowestMs);
    sender.slowestMs = 0;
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
