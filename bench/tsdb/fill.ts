/**
 * Fills a new replica with a day of 20,000 series of random floats, about 0.8 GB, without a rate limit. Beside it, `cp` and `sync` of
 * the same files. TORCHRING_BENCH_DAYS changes the size.
 */
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import { untilSettled } from '../cluster/support/bench_cluster.ts';
import type { Figure } from '../figure.ts';
import { startPeer } from '../peers/alone.ts';
import { torchringNode } from '../peers/peer.ts';
import { bytesBelow, type PeerProcess } from '../peers/process.ts';
import { writeHistory } from './support/random_history.ts';

const dayMs = 86_400_000;
const days = Number(process.env['TORCHRING_BENCH_DAYS'] ?? 1);

export default async function* fill(): AsyncGenerator<Figure> {
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-fill-'));
  const start = (name: string, flag: string): Promise<PeerProcess> =>
    startPeer(torchringNode, join(root, name), [
      '--storage.tsdb.retention.time=1y',
      '--cluster.max-move-rate=0',
      flag,
    ]);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const nodes: PeerProcess[] = [];
  const cpuSeconds = (): number => nodes.reduce((sum, node) => sum + node.usage().cpuSeconds, 0);
  const speed = async (name: string, sinceMs: number): Promise<number> => {
    const seconds = (performance.now() - sinceMs) / 1000;
    return (await bytesBelow(join(root, name), (file) => file.endsWith('.block'))) / 1e6 / seconds;
  };
  try {
    await (await start('first', `--cluster.listen-address=${address}`)).stop();
    const endMs = (Math.floor(Date.now() / dayMs) - 1) * dayMs;
    await writeHistory(join(root, 'first'), 20_000, endMs - days * dayMs, endMs);
    const copyBeganMs = performance.now();
    execFileSync('sh', ['-c', 'cp -r --reflink=never first copy && find copy -type f -exec sync {} +'], {
      cwd: root,
    });
    yield { figure: 'cp', value: await speed('copy', copyBeganMs), unit: 'MB/s' };
    nodes.push(await start('first', `--cluster.listen-address=${address}`));
    const [beganMs, before] = [performance.now(), cpuSeconds()];
    nodes.push(await start('second', `--cluster.join=${address}`));
    await untilSettled(nodes, 2, 2);
    yield { figure: 'new replica, including its start', value: await speed('second', beganMs), unit: 'MB/s' };
    yield { figure: 'CPU of both nodes', value: cpuSeconds() - before, unit: 's' };
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    await rm(root, { recursive: true, force: true });
  }
}
