/**
 * The same Prometheus blocks into a node with `torchring import` and into VictoriaMetrics with `vmctl`: time, CPU of both
 * processes, and peak memory. The import includes its verification; VictoriaMetrics includes a flush to disk.
 *
 * 10 k series x 6 h at 15 s, in blocks of 6 h. TORCHRING_BENCH_SERIES and TORCHRING_BENCH_MINUTES change the size, and
 * TORCHRING_BENCH_ONLY names `Torchring node` or `VictoriaMetrics`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BlockWriter } from '../../src/formats/prometheus_files/index.ts';
import { freePorts, peersDirectory } from '../../src/lib/base/testing/peer.ts';
import type { Figure } from '../figure.ts';
import { type Peer, torchringNode, victoriaMetrics } from '../peers/peer.ts';
import { startProcess, type Usage, usageOf } from '../peers/process.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { DataSet } from '../workload/data_set.ts';

const dayMs = 86_400_000;
const blockRounds = 1440;
const torchring = join(import.meta.dirname, '../../bin/torchring');
const vmctl = join(peersDirectory, 'vmctl');

export default async function* importing(): AsyncGenerator<Figure> {
  const { TORCHRING_BENCH_MINUTES: minutes = '360', TORCHRING_BENCH_ONLY: only } = process.env;
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-import-'));
  try {
    const blocks = join(root, 'blocks');
    const samples = writeBlocks(blocks, chosenSeries(10_000), Number(minutes));
    yield { figure: 'samples', value: samples, unit: 'samples' };
    if (only !== victoriaMetrics.name) {
      yield* measure(torchringNode, join(root, 'node'), samples, ['--web.enable-admin-api'], (url) =>
        run(process.execPath, [torchring, 'import', 'prometheus', blocks, `--url=${url}`]),
      );
    }
    if (only !== torchringNode.name && existsSync(vmctl)) {
      yield* measure(victoriaMetrics, join(root, 'victoria'), samples, [], async (url) => {
        const usage = await run(vmctl, [
          'prometheus',
          '-s',
          '--disable-progress-bar',
          `--prom-snapshot=${blocks}`,
          `--vm-addr=${url}`,
        ]);
        await fetch(`${url}/internal/force_flush`);
        return usage;
      });
    }
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}

function writeBlocks(directory: string, series: number, minutes: number): number {
  const set = new DataSet({
    series,
    startMs: Math.floor((Date.now() - minutes * 60_000) / dayMs - 2) * dayMs,
  });
  const total = (minutes * 60_000) / set.intervalMs;
  for (let done = 0; done < total; done += blockRounds) {
    const rounds = Math.min(blockRounds, total - done);
    const columns = set.targets.map((target) => ({
      timestamps: new Float64Array(rounds),
      values: new Float64Array(rounds * target.series.length),
    }));
    for (let round = 0; round < rounds; round++) {
      for (const scrape of set.round()) {
        const { timestamps, values } = columns[scrape.target.index] as (typeof columns)[number];
        timestamps[round] = scrape.timeMs;
        for (let i = 0; i < scrape.values.length; i++)
          values[i * rounds + round] = scrape.values[i] as number;
      }
    }
    const block = new BlockWriter(directory, Date.now());
    for (const [index, { timestamps, values }] of columns.entries()) {
      for (const [i, labels] of set.targets[index]?.series.entries() ?? []) {
        block.add({ labels, timestamps, values: values.subarray(i * rounds, (i + 1) * rounds) });
      }
    }
    block.finish();
  }
  return total * set.seriesCount;
}

async function* measure(
  peer: Peer,
  directory: string,
  samples: number,
  flags: readonly string[],
  load: (url: string) => Promise<Usage>,
): AsyncGenerator<Figure> {
  const [port = 0] = await freePorts(1);
  const server = await startProcess({
    ...peer,
    port,
    flags: [...(await peer.flags(directory, port)), ...flags],
    logFile: `${directory}.log`,
  });
  try {
    const [beganMs, before] = [performance.now(), server.usage()];
    const tool = await load(server.url);
    const [seconds, after] = [(performance.now() - beganMs) / 1000, server.usage()];
    const figure = (what: string, value: number, unit: string): Figure => ({
      figure: `${peer.name}: ${what}`,
      value,
      unit,
    });
    yield figure('speed', samples / seconds, 'samples/s');
    yield figure('CPU of the tool', (1e9 * tool.cpuSeconds) / samples, 'ns/sample');
    yield figure('CPU of the server', (1e9 * (after.cpuSeconds - before.cpuSeconds)) / samples, 'ns/sample');
    yield {
      ...figure('peak memory of the tool', tool.peakBytes / 1e6, 'MB'),
      ...(peer === torchringNode && { max: 500 }),
    };
    yield figure('peak memory of the server', after.peakBytes / 1e6, 'MB');
  } finally {
    await server.kill();
  }
}

/** Resolves with the last reading before the program ended. */
async function run(program: string, words: readonly string[]): Promise<Usage> {
  const child = spawn(program, words, { stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  child.stderr.on('data', (text) => {
    log += text;
  });
  let usage = usageOf(child.pid as number);
  const timer = setInterval(() => {
    const latest = usageOf(child.pid as number);
    if (latest.peakBytes > 0) usage = latest;
  }, 20);
  const [code] = await once(child, 'exit');
  clearInterval(timer);
  if (code !== 0) throw new Error(`${program} ended with ${code}: ${log.slice(-1000)}`);
  return usage;
}
