/** The compared systems. Each scrapes the fleet, evaluates one alerting rule and pages a webhook, without a result cache. */
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { peersDirectory } from '../../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { Server, type ServerOptions } from '../../../../test/harness/child.ts';
import { portsPerNode, type TestNode } from '../../../../test/harness/node.ts';
import type { TestNodes } from '../../../../test/harness/nodes.ts';
import type { Fleet } from './fleet.ts';
import { healthMetric } from './pod_series.ts';

export interface Site {
  /** Holds all files. */
  readonly nodes: TestNodes;
  readonly fleet: Fleet;
  readonly pagerUrl: string;
  readonly nodeLimitBytes: number;
  readonly workers: number;
  readonly shards: number;
}

/** Its processes are not started yet. */
export interface System {
  /** The processes that store samples, which are measured. */
  readonly servers: Server[];
  /** Alertmanager and vmalert. */
  readonly companions: readonly Server[];
  /** For each of `servers`. */
  readonly limitBytes: number;
  /** Only a cluster has this. */
  readonly spare?: TestNode;
}

const path = ({ nodes }: Site, name: string): string => join(nodes.directory, name);
/** A single server gets the memory of three nodes, as far as the machine has it. */
const singleLimit = ({ nodeLimitBytes }: Site): number => Math.min(3 * nodeLimitBytes, 0.85 * totalmem());

function writeAlerting({ nodes, fleet, pagerUrl }: Site): { rules: string; routes: string } {
  const rule = { alert: 'DatabaseDown', expr: `avg by (job) (${healthMetric}) < 0.5` };
  const groups = [{ name: 'pods', interval: `${fleet.intervalMs / 4}ms`, rules: [rule] }];
  const route = { receiver: 'pager', group_by: ['job'], group_wait: '1s', group_interval: '5s' };
  const receivers = [{ name: 'pager', webhook_configs: [{ url: pagerUrl }] }];
  return {
    rules: nodes.file('rules.yml', JSON.stringify({ groups })),
    routes: nodes.file('alertmanager.yml', JSON.stringify({ route, receivers })),
  };
}

async function peer(
  site: Site,
  name: string,
  listenFlag: string,
  flags: readonly string[],
  options: ServerOptions = {},
): Promise<Server> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const executable = join(peersDirectory, name);
  return new Server(name, [`${listenFlag}=${address}`, ...flags], path(site, `${name}.log`), address, {
    executable,
    ...options,
  });
}

const alertmanagerOf = (site: Site, routes: string): Promise<Server> =>
  peer(site, 'alertmanager', '--web.listen-address', [
    `--config.file=${routes}`,
    `--storage.path=${path(site, 'alerts')}`,
    '--cluster.listen-address=',
  ]);

async function threeNodes(site: Site): Promise<System> {
  const { nodes, fleet, nodeLimitBytes: limitBytes, workers, shards } = site;
  const { rules, routes } = writeAlerting(site);
  nodes.file('prometheus.yml', JSON.stringify({ ...fleet.configuration, rule_files: [rules] }));
  const flags = [
    `--cluster.secret-file=${nodes.file('secret', 'the secret of this benchmark')}`,
    `--alertmanager.config.file=${routes}`,
    `--memory.limit=${limitBytes}B`,
    `--workers=${workers}`,
    `--cluster.shards=${shards}`,
    '--query.cache-size=0',
  ];
  const servers = await nodes.addCluster(3, () => ({ flags }));
  const joins = servers.map(({ clusterAddress }) => `--cluster.join=${clusterAddress}`);
  const spare = nodes.add({ name: 'node-4', flags: [...flags, ...joins] }, await freePorts(portsPerNode));
  return { servers, companions: [], limitBytes, spare };
}

async function prometheus(site: Site): Promise<System> {
  const { rules, routes } = writeAlerting(site);
  const alertmanager = await alertmanagerOf(site, routes);
  const alerting = { alertmanagers: [{ static_configs: [{ targets: [alertmanager.address] }] }] };
  const config = { ...site.fleet.configuration, rule_files: [rules], alerting };
  const flags = [
    `--config.file=${site.nodes.file('prometheus.yml', JSON.stringify(config))}`,
    `--storage.tsdb.path=${path(site, 'data')}`,
    '--web.enable-remote-write-receiver',
  ];
  const limitBytes = singleLimit(site);
  // What Prometheus derives from a container's limit.
  const environment = { GOMEMLIMIT: String(Math.round(limitBytes * 0.9)) };
  const server = await peer(site, 'prometheus', '--web.listen-address', flags, { environment });
  return { servers: [server], companions: [alertmanager], limitBytes };
}

async function victoriaMetrics(site: Site): Promise<System> {
  const { rules, routes } = writeAlerting(site);
  const alertmanager = await alertmanagerOf(site, routes);
  const limitBytes = singleLimit(site);
  const server = await peer(site, 'victoria-metrics', '-httpListenAddr', [
    `-storageDataPath=${path(site, 'data')}`,
    `-promscrape.config=${site.nodes.file('scrape.yml', JSON.stringify(site.fleet.configuration))}`,
    '-promscrape.fileSDCheckInterval=5s',
    // Its default share of a container's limit.
    `-memory.allowedBytes=${Math.round(limitBytes * 0.6)}`,
    '-search.disableCache',
    // By default, queries leave out the last 30 s.
    '-search.latencyOffset=1s',
    '-search.maxUniqueTimeseries=100000000',
    '-search.maxQueryDuration=2m',
  ]);
  const vmalert = await peer(site, 'vmalert', '-httpListenAddr', [
    `-rule=${rules}`,
    `-datasource.url=${server.url}`,
    `-notifier.url=${alertmanager.url}`,
  ]);
  return { servers: [server], companions: [alertmanager, vmalert], limitBytes };
}

export const systems: Readonly<Record<string, (site: Site) => Promise<System>>> = {
  '3 nodes': threeNodes,
  Prometheus: prometheus,
  VictoriaMetrics: victoriaMetrics,
};
