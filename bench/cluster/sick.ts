/**
 * What one sick node costs, beside a dead one. Each fault hits a follower and the leader of a new cluster, and is measured
 * from its 30th second on. bench/README.md describes the variables.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TestNode } from '../../test/harness/node.ts';
import { joinFlags, TestNodes } from '../../test/harness/nodes.ts';
import { enterOwnNetwork, SeparateNetworks } from '../../test/stress/replication/network.ts';
import type { Figure } from '../figure.ts';
import { Clients, isReady, type Request } from './support/sick/clients.ts';
import { buildSlowDisk, faults } from './support/sick/faults.ts';
import { incidentCount, intervalMs, Outside } from './support/sick/outside.ts';

const variable = (name: string): string[] | undefined => process.env[`TORCHRING_BENCH_${name}`]?.split(',');
const nodeCount = Number(variable('NODES')?.[0] ?? 3);
const curedWithinMs = 30_000;
const measuredMs = 20_000;
/** A page usually takes up to 11 s, and may take 15 s more through another node. */
const detourMs = 26_000 - measuredMs;

const progress = (text: string): void => void process.stderr.write(`${text}\n`);

async function startNodes(nodes: TestNodes, networks: SeparateNetworks, outside: Outside): Promise<void> {
  await outside.listen(networks.hostAddress);
  for (const [name, contents] of Object.entries(outside.configuration))
    nodes.file(name, JSON.stringify(contents));
  const library = buildSlowDisk(nodes.directory);
  const places = Array.from({ length: nodeCount }, (_, index) => networks.at(index));
  const addresses = places.map(({ peerAddress }) => `${peerAddress}:7946`);
  for (const [index, { address: host, within }] of places.entries()) {
    const name = `node-${index + 1}`;
    const flags = [
      ...joinFlags(addresses, index),
      `--alertmanager.config.file=${join(nodes.directory, 'alertmanager.yml')}`,
    ];
    const environment = { LD_PRELOAD: library, SLOW_DISK: join(nodes.directory, `${name}.slow`) };
    nodes.add({ name, host, within, flags, environment }, [9090, 9093, 7946]).start();
  }
  await Promise.all(nodes.all.map((node) => node.replicated(nodeCount)));
}

function* requestFigures(requests: readonly Request[]): Iterable<Figure> {
  for (const kind of ['write', 'query']) {
    const times = requests
      .filter((one) => one.kind === kind)
      .map(({ tookMs }) => tookMs)
      .sort((a, b) => a - b);
    yield {
      figure: `median ${kind}`,
      value: times[times.length >> 1] ?? Number.NaN,
      unit: 'ms',
      max: measuredMs,
    };
  }
  const failures = requests.flatMap(({ failure }) => failure ?? []);
  for (const failure of new Set(failures)) progress(failure);
  yield { figure: 'failed or warned', value: failures.length, unit: 'requests', max: 0 };
}

function* delayFigures(outside: Outside, faultMs: number, incidentMs: number): Iterable<Figure> {
  const scrapedMs = Math.max(...outside.firstScrapesMs.values());
  yield { figure: 'all scraped after', value: (scrapedMs - faultMs) / 1000, unit: 's' };
  yield { figure: 'last page after', value: Math.max(0, outside.lastPageMs - incidentMs) / 1000, unit: 's' };
}

async function* measure(
  fault: string,
  role: string,
  nodes: readonly TestNode[],
  outside: Outside,
): AsyncIterable<Figure> {
  const clients = new Clients(nodes);
  try {
    await sleep(10_000);
    const { leader } = await (nodes[0] as TestNode).view();
    // The leader comes last, so that a follower's cut link leads to another follower.
    const sorted = nodes.toSorted((a, b) => Number(a.id === leader) - Number(b.id === leader));
    const [victim, ...others] = (role === 'leader' ? sorted.reverse() : sorted) as [TestNode, ...TestNode[]];
    const observer = others.at(-1) as TestNode;
    const heal = faults[fault]?.(victim, others, outside);
    if (heal === undefined) throw new Error(`there is no fault ${fault}; there are ${Object.keys(faults)}`);
    const faultMs = Date.now();
    outside.firstScrapesMs.clear();
    await sleep(curedWithinMs);
    const fromMs = Date.now();
    outside.hasIncidents = true;
    outside.scrapes.fill(0);
    const [early] = await Promise.all([observer.view(), sleep(measuredMs)]);
    const irregular = outside.scrapes.filter((count) => Math.abs(count - measuredMs / intervalMs) > 1);
    // Only a notification reveals this fault.
    const { verdict } = fault === 'no_pager' ? await sleep(detourMs).then(() => observer.view()) : early;
    const paged = new Set(outside.pages).size;
    await clients.stop();
    heal();
    const healedMs = Date.now();
    const named = verdict.problems.find(
      ({ code, reason }) => /_slow|node_down|egress|unreachable/.test(code) && reason.includes(victim.id),
    );
    progress(`${fault}, ${role}: ${named?.reason}`);
    yield* requestFigures(clients.requests.filter(({ startMs }) => startMs >= fromMs));
    yield { figure: 'not scraped once', value: irregular.length, unit: 'targets', max: 0 };
    yield* delayFigures(outside, faultMs, fromMs);
    yield { figure: 'not paged', value: incidentCount - paged, unit: 'incidents', max: 0 };
    yield { figure: 'not in the status', value: Number(named === undefined), unit: 'faults', max: 0 };
    for (const node of nodes) await node.waitFor('ready', () => isReady(node), 180_000, 500);
    await observer.replicated(nodeCount);
    yield { figure: 'back at work after', value: (Date.now() - healedMs) / 1000, unit: 's' };
    yield {
      figure: 'paged twice',
      value: outside.pages.length - new Set(outside.pages).size,
      unit: 'incidents',
      max: 0,
    };
    yield { figure: 'lost', value: await clients.lostWrites(victim), unit: 'writes', max: 0 };
  } finally {
    await clients.stop();
  }
}

async function* runCase(fault: string, role: string, networks: SeparateNetworks): AsyncIterable<Figure> {
  const [nodes, outside] = [new TestNodes(), new Outside()];
  let hasFailed = false;
  try {
    await startNodes(nodes, networks, outside);
    for await (const figure of measure(fault, role, nodes.all, outside)) {
      hasFailed ||= figure.value > (figure.max ?? figure.value);
      yield { ...figure, figure: `${fault}, ${role}: ${figure.figure}` };
    }
    if (hasFailed) progress(nodes.logs());
  } finally {
    outside.close();
    await nodes.close();
  }
}

export default async function* sick(): AsyncIterable<Figure> {
  if (!enterOwnNetwork()) throw new Error('this benchmark needs permission to create network namespaces');
  const networks = await SeparateNetworks.create(nodeCount);
  try {
    // Only the leader sends notifications.
    for (const fault of variable('FAULTS') ?? Object.keys(faults))
      for (const role of variable('ROLES') ?? ['follower', 'leader'])
        if (fault !== 'no_pager' || role === 'leader') yield* runCase(fault, role, networks);
  } finally {
    networks.close();
  }
}
