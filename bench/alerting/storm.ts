/** 10,000 alert groups for one webhook, on three nodes that share a quarter of a core, and unrelated pages meanwhile. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../src/lib/base/testing/until.ts';
import { postJson, startWebhook } from '../../test/e2e/alerting/webhook.ts';
import type { TestNode } from '../../test/harness/node.ts';
import { TestNodes } from '../../test/harness/nodes.ts';
import type { Figure } from '../figure.ts';

const groups = 10_000;
const alertsPerPost = 250;
const cores = 0.25;
const stormMsMax = 600_000;

function cpuMs(nodes: readonly TestNode[]): number {
  const ticks = nodes.flatMap(({ pid }) =>
    readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/.*\) /, '').split(' ').slice(11, 13),
  );
  return ticks.reduce((sum, each) => sum + 10 * Number(each), 0);
}

/** Like a container's CPU quota: stops the nodes whenever they have used more than their share. */
async function throttle(nodes: readonly TestNode[], signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const [beforeMs, startMs] = [cpuMs(nodes), performance.now()];
    await sleep(25);
    const owedMs = (cpuMs(nodes) - beforeMs) / cores - (performance.now() - startMs);
    if (owedMs <= 0) continue;
    for (const node of nodes) node.pause();
    await sleep(owedMs);
    for (const node of nodes) node.resume();
  }
}

async function* measure(
  nodes: readonly TestNode[],
  pages: ReadonlyMap<string, number>,
): AsyncGenerator<Figure> {
  const entry = nodes[0] as TestNode;
  const endsAt = new Date(Date.now() + 2 * stormMsMax).toISOString();
  const post = (alertname: string, ids: readonly string[]): Promise<true> => {
    const alerts = ids.map((id) => ({ labels: { alertname, id }, endsAt }));
    const url = `http://${entry.alertmanagerAddress}/api/v2/alerts`;
    return until('alerts are accepted', () => postJson(url, alerts).catch(() => undefined));
  };
  const pageSeconds = async (id: string): Promise<number> => {
    const postedMs = performance.now();
    await post('Unrelated', [id]);
    await until('the page', async () => pages.get(id), { withinMs: stormMsMax, intervalMs: 50 });
    return (performance.now() - postedMs) / 1000;
  };
  await pageSeconds('first');
  const term = await entry.metric('torchring_raft_term');
  const [beforeMs, startMs] = [cpuMs(nodes), performance.now()];
  const ids = Array.from({ length: groups }, (_, i) => `${i}`);
  const delays: number[] = [];
  const postStorm = async (): Promise<void> => {
    for (let at = 0; at < groups; at += alertsPerPost) await post('Storm', ids.slice(at, at + alertsPerPost));
  };
  const pageMeanwhile = async (): Promise<void> => {
    while (ids.some((id) => !pages.has(id)) && performance.now() - startMs < stormMsMax)
      delays.push(await pageSeconds(`unrelated-${delays.length}`));
  };
  const end = new AbortController();
  await Promise.all([
    throttle(nodes, end.signal),
    Promise.all([postStorm(), pageMeanwhile()]).finally(() => end.abort()),
  ]);
  yield {
    figure: 'time to notify all',
    unit: 's',
    value: (performance.now() - startMs) / 1000,
    max: stormMsMax / 1000,
  };
  yield { figure: 'CPU of all nodes', unit: 's', value: (cpuMs(nodes) - beforeMs) / 1000 };
  yield { figure: 'slowest unrelated page', unit: 's', value: Math.max(...delays), max: 10 };
  yield {
    figure: 'elections',
    unit: 'terms',
    value: (await entry.metric('torchring_raft_term')) - term,
    max: 0,
  };
  yield {
    figure: 'repeats',
    unit: 'groups',
    value: [...pages.values()].filter((count) => count > 1).length,
    max: 0,
  };
}

export default async function* storm(): AsyncGenerator<Figure> {
  const pages = new Map<string, number>();
  const webhook = await startWebhook('127.0.0.1', ({ alerts }) => {
    const id = alerts[0]?.labels['id'] ?? '';
    pages.set(id, (pages.get(id) ?? 0) + 1);
  });
  const cluster = new TestNodes();
  try {
    const route = { receiver: 'hook', group_by: ['id'], group_wait: '1s' };
    const receivers = [{ name: 'hook', webhook_configs: [{ url: webhook.url }] }];
    const file = cluster.file('alertmanager.yml', JSON.stringify({ route, receivers }));
    const nodes = await cluster.addCluster(3, () => ({ flags: [`--alertmanager.config.file=${file}`] }));
    await Promise.all(nodes.map((node) => node.restart()));
    await nodes[0]?.replicated(3);
    yield* measure(nodes, pages);
  } finally {
    await cluster.close();
    webhook.close();
  }
}
