/**
 * Backup and restore of one node with the default number of shards: the standard data set, 10,000 series for 6 hours, or
 * TORCHRING_BENCH_SERIES series. CPU time and peak memory of the node and of the command.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openTransfer } from '../../src/cli/client/transfer_client.ts';
import type { Figure } from '../figure.ts';
import {
  bytesBelow,
  type PeerProcess,
  singleNode,
  startMeasured,
  type Usage,
  usageOf,
} from '../peers/process.ts';
import { DataSet, type ScrapedTarget } from '../workload/data_set.ts';

const program = join(import.meta.dirname, '../../bin/torchring');
const rounds = 6 * 240;
const dayMs = 86_400_000;

async function startNode(directory: string, name: string): Promise<PeerProcess> {
  return startMeasured(await singleNode(directory, { name, flags: ['--web.enable-admin-api'] }));
}

/** Resolves with the number of samples. */
async function fill({ url }: PeerProcess): Promise<number> {
  const series = Number(process.env['TORCHRING_BENCH_SERIES'] ?? 10_000);
  const set = new DataSet({ series, startMs: (Math.floor(Date.now() / dayMs) - 2) * dayMs });
  const scraped = new Map<ScrapedTarget, { times: number[]; rows: Float64Array[] }>();
  for (const { target, timeMs, values } of set.scrapes(rounds)) {
    const ofTarget = scraped.get(target) ?? { times: [], rows: [] };
    scraped.set(target, ofTarget);
    ofTarget.times.push(timeMs);
    ofTarget.rows.push(values.slice());
  }
  const client = await openTransfer({ url });
  const writer = client.writer();
  const values = new Float64Array(rounds);
  for (const [target, { times, rows }] of scraped) {
    const timestamps = Float64Array.from(times);
    for (const [column, labels] of target.series.entries()) {
      for (let i = 0; i < rounds; i++) values[i] = rows[i]?.[column] ?? 0;
      await writer.add({ labels, timestamps, values });
    }
  }
  return (await writer.flush().finally(() => client.close())).added;
}

async function* measure(
  name: string,
  words: string[],
  node: PeerProcess,
  samples: number,
): AsyncGenerator<Figure> {
  const before = node.usage().cpuSeconds;
  const child = spawn(process.execPath, [program, ...words, `--url=${node.url}`], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let usage: Usage = usageOf(child.pid ?? 0);
  const look = (): void => {
    try {
      const now = usageOf(child.pid ?? 0);
      if (now.peakBytes > 0) usage = now;
    } catch {
      // The process has ended.
    }
  };
  const timer = setInterval(look, 50);
  child.stdout.on('data', look);
  const [code] = await once(child, 'exit').finally(() => clearInterval(timer));
  if (code !== 0) throw new Error(`${name} exited with ${code}`);
  const { cpuSeconds, peakBytes } = node.usage();
  yield {
    figure: `${name}: CPU of the node`,
    value: ((cpuSeconds - before) * 1e9) / samples,
    unit: 'ns/sample',
  };
  yield {
    figure: `${name}: CPU of the command`,
    value: (usage.cpuSeconds * 1e9) / samples,
    unit: 'ns/sample',
  };
  yield { figure: `${name}: peak memory of the node`, value: peakBytes / 1e6, unit: 'MB' };
  yield { figure: `${name}: peak memory of the command`, value: usage.peakBytes / 1e6, unit: 'MB', max: 500 };
}

export default async function* backupCost(): AsyncGenerator<Figure> {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-bench-backup-'));
  writeFileSync(join(directory, 'prometheus.yml'), '');
  const backups = join(directory, 'backups');
  let node = await startNode(directory, 'old');
  try {
    const samples = await fill(node);
    yield { figure: 'samples', value: samples, unit: 'samples' };
    yield* measure('first backup', ['backup', backups], node, samples);
    yield { figure: 'size', value: (await bytesBelow(backups)) / samples, unit: 'bytes/sample' };
    yield* measure('unchanged backup', ['backup', backups], node, samples);
    await node.kill();
    node = await startNode(directory, 'new');
    yield* measure('restore', ['restore', backups], node, samples);
  } finally {
    await node.kill();
    rmSync(directory, { recursive: true });
  }
}
