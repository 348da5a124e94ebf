/** Real nodes that scrape numbered responses every second, so that each scrape can be looked for after a fault. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { until } from '../../../src/lib/base/testing/until.ts';
import { ProcessCluster, type ProcessNode } from '../../e2e/node/process_cluster.ts';
import { cluster as clusterView } from '../../harness/api.ts';
import { type Series, samplesSince } from './client.ts';
import { longestGap } from './target_watch.ts';

export interface ScrapeCost {
  readonly gapMs: number;
  /** Scrapes that the targets served. */
  readonly served: number;
  /** How many fewer samples the targets have than intervals have passed. */
  readonly missed: number;
  /** Served scrapes without a sample, other than those for which another node has stored one at the same time. */
  readonly lost: number;
}

const targetCount = 24;
const intervalMs = 1_000;
/** So that some scrapes are in flight whenever something happens. */
const responseMs = 200;
/** Generous: the machine may be busy. */
const waitMs = 180_000;

export class FailoverCluster {
  readonly processes: ProcessCluster;
  readonly #server: Server;
  readonly #served: readonly { readonly instance: string; readonly atMs: number }[];
  readonly #startMs = Date.now();

  private constructor(
    processes: ProcessCluster,
    server: Server,
    served: { instance: string; atMs: number }[],
  ) {
    this.processes = processes;
    this.#server = server;
    this.#served = served;
  }

  /** With room for one more node. */
  static async start(nodes: number): Promise<FailoverCluster> {
    const served: { instance: string; atMs: number }[] = [];
    const server = createServer((request, response) => {
      const number = served.push({ instance: request.url?.slice(1) ?? '', atMs: Date.now() }) - 1;
      response.setHeader('content-type', 'text/plain; version=0.0.4');
      setTimeout(() => response.end(`served ${number}\n`), responseMs);
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const targets = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
    const groups = Array.from({ length: targetCount }, (_, i) => ({
      targets,
      labels: { instance: `t${i}`, __metrics_path__: `/t${i}` },
    }));
    const files = {
      'prometheus.yml': JSON.stringify({
        global: { scrape_interval: `${intervalMs}ms` },
        scrape_configs: [{ job_name: 'numbered', static_configs: groups }],
      }),
      'alertmanager.yml': 'route: {receiver: none}\nreceivers: [{name: none}]\n',
    };
    return new FailoverCluster(await ProcessCluster.start(nodes + 1, nodes, { files }), server, served);
  }

  async close(): Promise<void> {
    await this.processes.close();
    this.#server.closeAllConnections();
    this.#server.close();
  }

  async leader(): Promise<ProcessNode> {
    const { nodes } = this.processes;
    return until(
      'a leader',
      async () => {
        const { leader } = await clusterView((nodes[0] as ProcessNode).url);
        return nodes.find(({ id }) => id === leader);
      },
      { withinMs: waitMs },
    );
  }

  /** Waits until every node sees all members alive and owning shards, and every shard with two in-sync replicas. */
  async whole(): Promise<void> {
    const { nodes } = this.processes;
    await until(
      'a whole cluster',
      async () => {
        const views = await Promise.all(nodes.map(({ url }) => clusterView(url)));
        const isWhole = views.every(
          ({ members, shards }) =>
            members.filter(({ state, shards: owned }) => state === 'alive' && owned > 0).length ===
              nodes.length &&
            shards.every(({ inSync, holders }) => inSync.length === 2 && holders.length <= 1),
        );
        return isWhole || undefined;
      },
      { withinMs: waitMs },
    );
  }

  /** Resolves with all samples once `node` has one of every target from `sinceMs` on. */
  scrapedSince(node: ProcessNode, sinceMs: number): Promise<readonly Series[]> {
    return until(
      'every target is scraped',
      async () => {
        const series = await samplesSince(node.url, 'served', this.#startMs);
        if (typeof series === 'string') throw new Error(series);
        const fresh = series.filter(({ values }) => (values.at(-1)?.[0] ?? 0) * 1000 >= sinceMs);
        return fresh.length === targetCount ? series : undefined;
      },
      { withinMs: waitMs },
    );
  }

  /** Waits until all nodes return the same samples up to `toMs`. Each reads such a small query from its own replicas. */
  async agree(toMs: number, withinMs: number = waitMs): Promise<void> {
    await until(
      'equal results at every node',
      async () => {
        const results = await Promise.all(this.processes.nodes.map((node) => this.scrapedSince(node, toMs)));
        const texts = results.map((series) => JSON.stringify(between(series, 0, toMs)));
        return new Set(texts).size === 1 || undefined;
      },
      { withinMs },
    );
  }

  async cost(node: ProcessNode, fromMs: number, toMs: number): Promise<ScrapeCost> {
    const all = await this.scrapedSince(node, toMs + 2 * intervalMs);
    const series = between(all, fromMs - intervalMs, toMs + 2 * intervalMs);
    const stored = new Set(all.flatMap(({ values }) => values.map(([, value]) => Number(value))));
    const served = this.#served
      .map((scrape, number) => ({ ...scrape, isStored: stored.has(number) }))
      .filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
    const isCovered = ({ instance, atMs }: { instance: string; atMs: number }): boolean =>
      served.some(
        (one) => one.isStored && one.instance === instance && Math.abs(one.atMs - atMs) < intervalMs / 4,
      );
    const missed = series.map(({ values }) => {
      const spanMs = ((values.at(-1)?.[0] ?? 0) - (values[0]?.[0] ?? 0)) * 1000;
      return Math.max(0, Math.round(spanMs / intervalMs) + 1 - values.length);
    });
    return {
      gapMs: longestGap(series).ms,
      served: served.length,
      missed: missed.reduce((a, b) => a + b),
      lost: served.filter((scrape) => !isCovered(scrape)).length,
    };
  }
}

function between(series: readonly Series[], fromMs: number, toMs: number): Series[] {
  return series.map(({ metric, values }) => ({
    metric,
    values: values.filter(([seconds]) => seconds * 1000 >= fromMs && seconds * 1000 <= toMs),
  }));
}
