/**
 * A takeover from the real Prometheus, during which a team makes random changes. TORCHRING_SEEDS is the number of seeds, from
 * TORCHRING_SEED on. They run at the same time, for about five minutes. An odd seed has three nodes, and restarts the importer.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Random, seededRandom, shuffle } from '../../../../src/lib/base/index.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { until } from '../../../../src/lib/base/testing/until.ts';
import { conditionsOf, watchedMetrics } from '../../../../src/services/status/builtin/conditions.ts';
import { noStarts } from '../../../../src/services/status/builtin/starts.ts';
import { query } from '../../../harness/api.ts';
import type { TestNode } from '../../../harness/node.ts';
import { TestNodes } from '../../../harness/nodes.ts';
import { skipWithoutPeers as skip, startReal } from '../programs.ts';
import { ChangingTeam, intervalMs, scrapers } from './changing_team.ts';

const limitBytes = 300 * 2 ** 20;
/** A system applies a changed file and scrapes within this time. */
const applyMs = 4 * intervalMs;

interface Stored {
  readonly metric: Readonly<Record<string, string>>;
  readonly times: number[];
  readonly values: number[];
}

async function stored(node: TestNode, selector: string): Promise<Stored[]> {
  const { data, warnings } = await query(node.url, `${selector}[1d]`);
  assert.equal(warnings, undefined);
  return (data.result as unknown as { metric: Stored['metric']; values: [number, string][] }[]).map(
    ({ metric, values }) => ({
      metric,
      times: values.map(([seconds]) => Math.round(seconds * 1000)),
      values: values.map(([, value]) => Number(value)),
    }),
  );
}

const stepsOf = (times: readonly number[]): number[] =>
  times.slice(1).map((ms, i) => ms - (times[i] as number));

async function* scrapeFaults(
  node: TestNode,
  team: ChangingTeam,
  takenOverMs: number,
): AsyncGenerator<string> {
  // The scrapes in flight are stored by then, so that both queries see the same ones.
  const settledMs = Date.now() - intervalMs;
  const all = await stored(node, '{__name__=~".+_by",site=""}');
  for (const { metric, times, values } of all) {
    const name = JSON.stringify(metric);
    if (stepsOf(values).some((step) => step < 0)) yield `doubled: ${name} ${values.join('')}`;
    if (stepsOf(times).some((ms) => ms > 2 * intervalMs)) yield `gap: ${name} ${stepsOf(times)}`;
    // Nothing lists a job behind `honor_labels` before the cluster has scraped it.
    const lastMs =
      metric['__name__'] === 'honored_by' ? 0 : (times[values.lastIndexOf(scrapers.prometheus)] ?? 0);
    if (lastMs > takenOverMs) yield `imported after the takeover: ${name}`;
  }
  const ups = await stored(node, 'up{site=""}');
  for (const { instance, groups = [], addedMs, removedMs } of team.targets) {
    const timesIn = (some: Stored[]): number[] =>
      some.flatMap(({ metric, times }) => (metric['instance'] === instance ? times : [])).sort();
    const times = timesIn(all.filter(({ metric }) => metric['__name__'] === 'scraped_by'));
    const endMs = removedMs.cluster ?? Date.now();
    for (const up of ups.filter(({ metric }) => metric['instance'] === instance))
      for (const [i, ms] of up.times.entries())
        if (ms < settledMs && !times.includes(ms))
          yield `another scrape at ${new Date(ms).toISOString()}: ${JSON.stringify(up.metric)} is ${up.values[i]}`;
    if (endMs - addedMs < applyMs) continue;
    if (!((times[0] as number) < addedMs + applyMs && (times.at(-1) as number) > endMs - applyMs))
      yield `${instance} lacks its start or end`;
    if (groups[0] !== undefined && !all.some(({ metric }) => metric['job'] === groups[0]))
      yield `${groups[0]} is missing`;
  }
  const [{ times = [] } = {}] = await stored(node, 'job:up:count{job="app"}');
  const steps = stepsOf(times);
  // Only the step across the seam may differ from the interval.
  if (
    times.length < 20 ||
    steps.filter((ms) => ms !== intervalMs).length > 1 ||
    Math.max(...steps) > 2 * intervalMs
  )
    yield `recorded: ${steps}`;
}

async function* pushFaults(node: TestNode, { pushed }: ChangingTeam): AsyncGenerator<string> {
  for (const [labels, acknowledged] of [...pushed].map(([one, times]) => [one, [...times]] as const)) {
    const selector = `{${[...labels].map(([name, value]) => `${name}="${value}"`)}}`;
    const times = new Set((await stored(node, selector))[0]?.times);
    const missing = acknowledged.filter((timeMs) => !times.has(timeMs));
    if (missing.length > 0) yield `${selector} lacks ${missing.length} of ${acknowledged.length} samples`;
  }
}

/** The built-in alerts that are pending. Most wait longer than this test runs, so it is not enough that none was sent. */
async function pendingBuiltins(nodes: readonly TestNode[]): Promise<string[]> {
  const view = await (nodes[0] as TestNode).view();
  const trendsOf = async (node: TestNode) => {
    const text = await (await node.get('/metrics')).text();
    return watchedMetrics.flatMap(({ name }) =>
      Array.from(text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)`, 'gm')), ([, number]) => {
        const value = Number(number);
        return { name, of: '', value, ...(value > 0 && { grewAgoMs: 0 }) };
      }),
    );
  };
  const trends = new Map(
    await Promise.all(nodes.map(async (node) => [node.id, await trendsOf(node)] as const)),
  );
  return conditionsOf({ view, trends, fullOwners: [], starts: noStarts }).flatMap(
    ({ name, summary, forMinutes }) => (forMinutes === Infinity ? [] : `${name}: ${summary}`),
  );
}

/** Lets the senders push every second. Returns a function that gives the most memory that a node has had meanwhile. */
function runBeside(
  context: TestContext,
  team: ChangingTeam,
  nodes: readonly TestNode[],
  random: Random,
): () => number {
  let peakBytes = 0;
  const watch = setInterval(() => {
    for (const node of nodes.filter(({ exit }) => exit === null)) {
      const kilobytes = /^RssAnon:\s*(\d+)/m.exec(readFileSync(`/proc/${node.pid}/status`, 'utf8'))?.[1];
      peakBytes = Math.max(peakBytes, 1024 * Number(kilobytes ?? 0));
    }
  }, 200);
  void (async () => {
    for (; !context.signal.aborted; await sleep(1000)) await team.send(random);
  })();
  context.signal.addEventListener('abort', () => clearInterval(watch));
  return () => peakBytes;
}

async function judge(context: TestContext, seed: number): Promise<void> {
  const [random, files] = [seededRandom(seed), new TestNodes(context)];
  const team = new ChangingTeam(random, files);
  await team.start(context);
  const prometheus = await startReal(context, 'prometheus', (await freePorts(1))[0] as number, [
    `--config.file=${team.configure('prometheus')}`,
    `--storage.tsdb.path=${join(files.directory, 'prometheus')}`,
    '--web.enable-remote-write-receiver',
    '--web.enable-lifecycle',
    '--scrape.discovery-reload-interval=1s',
  ]);
  const flags = [
    `--config.file=${team.configure('cluster')}`,
    `--take-over=${prometheus.url}`,
    `--memory.limit=${limitBytes >> 20}MB`,
    '--cluster.shards=8',
    '--web.enable-lifecycle',
  ];
  const nodes = await files.addCluster(seed % 2 === 1 ? 3 : 1, () => ({ flags }));
  const node = nodes[0] as TestNode;
  team.urls = { prometheus: [prometheus.url], cluster: nodes.map(({ url }) => url) };
  const started = Promise.all(nodes.map((one) => one.restart()));
  const peakBytes = runBeside(context, team, nodes, seededRandom(-seed));
  await started;

  const reload = async (what: string): Promise<void> => {
    team.diary.push(`${new Date().toISOString()} ${what}`);
    for (const system of ['cluster', 'prometheus'] as const) team.configure(system);
    for (const server of [...nodes, prometheus]) assert.equal((await server.post('/-/reload')).status, 200);
  };
  const change = async (names: readonly string[]): Promise<void> => {
    for (const name of names) {
      await sleep(random.below(6_000));
      await team.changes[name]?.();
      await reload(name);
    }
  };
  const everyKind = (): string[] => shuffle(Object.keys(team.changes), random);
  const takeover = async () => (await node.view()).takeover;

  // Every kind of change happens before or around the takeover, and again after the switch.
  const [first, at] = [everyKind(), 4 + random.below(8)];
  await change(first.slice(0, at));
  team.lacksRule = false;
  await reload('the missing rule');
  await change(first.slice(at));
  await node.waitFor('has taken over', async () => (await takeover())?.phase === 'following');
  // The status gives whole seconds.
  const takenOverMs = Date.parse((await takeover())?.takenOverAt ?? '') + 1000;
  team.diary.push(`${new Date(takenOverMs).toISOString()} the takeover`);
  team.hasSwitched = true;
  await reload('the switch');
  await change(everyKind());
  if (nodes.length > 1) {
    const importer = nodes.find((one) => one.logLines().join().includes('Imported the history')) as TestNode;
    await importer.stop();
    await importer.restart();
  }

  team.hasMovedSenders = true;
  const movedMs = Date.now() + 2_000;
  const isChecked = async () => Date.parse((await takeover())?.sources[0]?.checkedUntil ?? '') > movedMs;
  await node.waitFor('has checked up to the move', isChecked, 300_000, 1_000);
  await prometheus.stop();
  await node.waitFor('is done', async () => (await takeover())?.phase === 'done');
  team.hasIncident = true;
  await until('the cluster pages', () => team.paged.has('Incident'));
  let pending: string[] = [];
  const isQuiet = async (): Promise<boolean> => {
    pending = await pendingBuiltins(nodes);
    return pending.length === 0;
  };
  await until('no built-in alert is pending', isQuiet, { withinMs: 60_000, intervalMs: 1_000 }).catch(
    (error) => pending.push(String(error)),
  );

  const faults = [
    ...[...team.paged].flatMap((name) => (name === 'Incident' ? [] : `paged: ${name}`)),
    ...pending,
    ...(peakBytes() < limitBytes ? [] : [`a node had ${peakBytes() >> 20} MiB`]),
    ...(await Array.fromAsync(scrapeFaults(node, team, takenOverMs))),
    ...(await Array.fromAsync(pushFaults(node, team))),
  ];
  context.diagnostic(
    `${team.targets.length} targets, ${team.pushed.size} pushed series, ${peakBytes() >> 20} MiB`,
  );
  assert.ok(faults.length === 0, [...faults, ...team.diary, files.logs()].join('\n'));
}

describe('a takeover amid changes pages nobody, doubles nothing and loses nothing', {
  concurrency: true,
  skip,
}, () => {
  const first = Number(process.env['TORCHRING_SEED'] ?? 1);
  for (let seed = first; seed < first + Number(process.env['TORCHRING_SEEDS'] ?? 1); seed++)
    test(`seed ${seed}`, (context) => judge(context, seed));
});
