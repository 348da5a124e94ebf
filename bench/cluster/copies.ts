/**
 * Remote write into one node and into three, each alone on the machine: 100,000 series of 500 instances with 120 samples
 * each. A request has 2,000 series, four of every instance, so it reaches every shard. The senders take the nodes in turn.
 * CPU is that of all processes from the first request on, so it includes creating the series and compiling the code.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Figure } from '../figure.ts';
import { feedInTurn } from '../peers/measure.ts';
import { recordRequests } from '../peers/requests.ts';
import { isChosen } from '../peers/side_by_side.ts';
import { BenchCluster } from './support/bench_cluster.ts';
import { assertStored, scatteredWrites, senders } from './support/scattered_writes.ts';

const series = 100_000;
const rounds = 120;
const layouts = [
  { name: '1 node', nodes: 1, copies: 1 },
  { name: '3 nodes', nodes: 3, copies: 2 },
  { name: '3 nodes with 1 replica', nodes: 3, copies: 1 },
];

export default async function* copies(): AsyncGenerator<Figure> {
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-copies-'));
  try {
    const requests = join(root, 'requests');
    const { samples } = await recordRequests(requests, scatteredWrites(series, rounds), rounds);
    let alone: number | undefined;
    for (const { name, ...layout } of layouts.filter(({ name }) => isChosen(name))) {
      const cluster = await BenchCluster.start({ directory: join(root, name), ...layout });
      try {
        const before = cluster.cpuSeconds;
        await feedInTurn(
          cluster.nodes.map(({ url }) => `${url}/api/v1/write`),
          requests,
          senders(4),
        );
        const value = cluster.cpuSeconds - before;
        await assertStored(cluster.nodes, samples);
        yield { figure: `${name}: CPU`, value, unit: 's' };
        if (layout.nodes === 1) alone = value;
        else if (alone !== undefined)
          yield { figure: `${name}: against 1 node`, value: value / alone, unit: 'times' };
      } finally {
        await Promise.all(cluster.nodes.map((node) => node.kill()));
      }
    }
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}
