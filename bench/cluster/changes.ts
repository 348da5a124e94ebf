/**
 * What failures and resharding cost nodes whose heads are as full as they get, while all series go on getting
 * samples: the tests of the same changes have little data. Three nodes with two replicas, or as many as
 * TORCHRING_BENCH_NODES says. Fails when a query does, or when a node does not count exactly what was written.
 * TORCHRING_BENCH_SERIES gives another size, TORCHRING_BENCH_ONLY the beginnings of the changes' names, separated by
 * commas.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure } from '../figure.ts';
import type { PeerProcess } from '../peers/process.ts';
import { chosenSeries, countText } from '../tsdb/support/size.ts';
import { inFolder } from '../tsdb/support/store.ts';
import { BenchCluster, nodeIdOf } from './support/bench_cluster.ts';
import { LiveLoad } from './support/live_load.ts';

const nodes = Number(process.env['TORCHRING_BENCH_NODES'] ?? 3);
const downMs = 30_000;
/** The pause between two changes: owners look half a minute back in their WALs for a replica that leaves. */
const restMs = 35_000;
/** Clients talk to the first. */
const victim = 1;

const victimOf = (cluster: BenchCluster): PeerProcess => cluster.nodes[victim] as PeerProcess;

const changes: Readonly<Record<string, (cluster: BenchCluster) => Promise<void>>> = {
  'killed for 30 s': async (cluster) => {
    await victimOf(cluster).kill();
    await sleep(downMs);
    await cluster.revive(victim, 'kept');
    await cluster.settled();
  },
  'frozen for 30 s': async (cluster) => {
    await victimOf(cluster).freeze(downMs);
    await cluster.settled();
  },
  'disk lost': async (cluster) => {
    await victimOf(cluster).kill();
    await cluster.revive(victim, 'lost');
    await cluster.settled();
  },
  'twice the nodes': async (cluster) => {
    await cluster.grow(nodes);
    await cluster.settled();
  },
  'drained again': async (cluster) => {
    for (let index = nodes; index < cluster.nodes.length; index++) {
      const url = `${victimOf(cluster).url}/api/v1/cluster/drain?id=${nodeIdOf(index)}`;
      const response = await fetch(url, { method: 'POST' });
      if (!response.ok) throw new Error(`${url}: ${await response.text()}`);
    }
    await cluster.settled(nodes);
  },
};

export default function changed(): AsyncGenerator<Figure> {
  return inFolder(async function* (directory) {
    const cluster = await BenchCluster.start({ directory, nodes, copies: 2 });
    const load = new LiveLoad((cluster.nodes[0] as PeerProcess).url, chosenSeries(50_000));
    try {
      const samples = await load.start();
      yield peakOf(`${countText(samples)} samples at ${nodes} nodes`, cluster);
      const only = (process.env['TORCHRING_BENCH_ONLY'] ?? '').split(',');
      for (const [name, change] of Object.entries(changes)) {
        if (!only.some((beginning) => name.startsWith(beginning))) continue;
        await sleep(restMs);
        load.takeLongest();
        const beganMs = performance.now();
        await change(cluster);
        yield {
          figure: `${name}: all in place after`,
          value: (performance.now() - beganMs) / 1000,
          unit: 's',
        };
        for (const [what, value] of Object.entries(load.takeLongest()))
          yield { figure: `${name}: longest ${what}`, value, unit: 'ms' };
        yield peakOf(name, cluster);
        await load.assertAllAt(cluster.nodes.map(({ url }) => url));
      }
    } finally {
      load.stop();
      await cluster.stop();
    }
  });
}

function peakOf(what: string, cluster: BenchCluster): Figure {
  const bytes = Math.max(...cluster.nodes.map((node) => node.usage().peakBytes));
  return { figure: `${what}: most memory of a node so far`, value: bytes / 1e6, unit: 'MB' };
}
