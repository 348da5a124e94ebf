/**
 * `node test/stress/replication/failover_run.ts [--nodes N] [--faults NAME,...]`: prints what each fault costs real nodes that
 * scrape 24 targets every second while a client writes to one of them. `lost` includes the scrapes that a killed node had in flight.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { ProcessNode } from '../../e2e/node/process_cluster.ts';
import { cluster as clusterView } from '../../harness/api.ts';
import { changeCluster } from '../../harness/cluster_change.ts';
import { write } from './client.ts';
import { FailoverCluster } from './failover.ts';
import { Ledger } from './ledger.ts';

type Fault = (victim: ProcessNode, other: ProcessNode) => Promise<unknown>;

const drainMs = 180_000;

const down =
  (
    end: (node: ProcessNode) => unknown,
    back: (node: ProcessNode) => unknown = (node) => node.start(),
  ): Fault =>
  async (victim, other) => {
    await end(victim);
    await cluster.scrapedSince(other, Date.now() + 1_000);
    await back(victim);
  };

const faults: Readonly<Record<string, Fault>> = {
  restart: down((node) => node.stop()),
  kill: down((node) => node.kill()),
  pause: down(
    (node) => node.pause(),
    (node) => node.resume(),
  ),
  drain: async ({ id }, { url }) => {
    await changeCluster(`${url}/api/v1/cluster/drain?id=${id}`);
    await until(
      `${id} is drained`,
      async () =>
        (await clusterView(url)).members.find((member) => member.id === id && member.status === 'drained'),
      { withinMs: drainMs },
    );
    await changeCluster(`${url}/api/v1/cluster/undrain?id=${id}`);
  },
  'kill-all': async () => {
    await Promise.all(cluster.processes.nodes.map((node) => node.kill()));
    await Promise.all(cluster.processes.nodes.map((node) => node.start()));
  },
  join: async () => cluster.processes.addNode(),
};

/** Writes until `signal` aborts, and resolves with the longest time until a write was acknowledged. */
async function longestWriteMs({ url }: ProcessNode, signal: AbortSignal): Promise<number> {
  const ledger = new Ledger();
  let longestMs = 0;
  while (!signal.aborted) {
    const sentMs = Date.now();
    const { batch } = ledger.next('writer', sentMs);
    while ((await write(url, batch)) !== 204 && !signal.aborted) await sleep(50);
    longestMs = Math.max(longestMs, Date.now() - sentMs);
    await sleep(200);
  }
  return longestMs;
}

async function measure(name: string): Promise<string> {
  const fault = faults[name.replace(/-leader$/, '')];
  if (fault === undefined)
    throw new Error(`--faults takes ${Object.keys(faults).join(', ')}, also with -leader`);
  const leader = await cluster.leader();
  const [follower, other] = cluster.processes.nodes.filter((node) => node !== leader) as [
    ProcessNode,
    ProcessNode,
  ];
  const fromMs = Date.now();
  const stopped = new AbortController();
  const writing = longestWriteMs(other, stopped.signal);
  try {
    await fault(name.endsWith('-leader') ? leader : follower, other);
    await cluster.whole();
  } finally {
    stopped.abort();
  }
  const toMs = Date.now();
  await cluster.agree(toMs);
  const agreeMs = Date.now() - toMs;
  const { gapMs, served, missed, lost } = await cluster.cost(other, fromMs, toMs);
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
  return `${name}: gap ${seconds(gapMs)}, write wait ${seconds(await writing)}, ${served} scrapes served, ${missed} missed, ${lost} lost, equal results after ${seconds(agreeMs)}`;
}

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '3' },
    faults: { type: 'string', default: 'restart,restart-leader,kill,kill-leader,pause,drain,kill-all,join' },
  },
});
const cluster: FailoverCluster = await FailoverCluster.start(Number(values.nodes));
try {
  await cluster.whole();
  await cluster.scrapedSince(await cluster.leader(), Date.now() + 2_000);
  for (const name of values.faults.split(',')) process.stdout.write(`${await measure(name)}\n`);
} catch (error) {
  process.stderr.write(`${cluster.processes.logs()}\n`);
  throw error;
} finally {
  await cluster.close();
}
