/** Where the nodes of a local cluster listen and keep their data: everything follows from the base port and the folder. */

import { availableParallelism, hostname } from 'node:os';
import { join } from 'node:path';
import { cgroupCores } from '../../../../bin/cgroup_limits.mjs';
import { defaultWorkers } from '../../../../bin/launcher.mjs';
import { environmentName } from '../../../node/index.ts';
import { generatedSecretFile } from './secret.ts';

export interface AppTarget {
  readonly job: string;
  readonly url: URL;
}

export interface LocalOptions {
  readonly nodes: number;
  readonly basePort: number;
  readonly dataPath: string;
  /** The user's own configuration; undefined for the one in `dataPath`. */
  readonly configFile: string | undefined;
  readonly alertmanagerConfigFile: string | undefined;
  readonly scrape?: readonly AppTarget[];
  readonly notify?: readonly string[];
  readonly heartbeat?: string;
  /** Further arguments for every node, as given. */
  readonly extraArguments: readonly string[];
}

export interface LocalNode {
  readonly id: string;
  readonly httpPort: number;
  readonly alertmanagerPort: number;
  readonly grpcPort: number;
  readonly dataPath: string;
  readonly logFile: string;
}

/** Ports of neighbours are this far apart, so that each node has its own hundred. */
const portsPerNode = 100;
const alertmanagerOffset = 3;
const grpcOffset = 6;

export function localNodes({ nodes, basePort, dataPath }: LocalOptions): LocalNode[] {
  return Array.from({ length: nodes }, (_, index) => {
    const id = `node-${index + 1}`;
    const httpPort = basePort + index * portsPerNode;
    return {
      id,
      httpPort,
      alertmanagerPort: httpPort + alertmanagerOffset,
      grpcPort: httpPort + grpcOffset,
      dataPath: join(dataPath, id),
      logFile: join(dataPath, `${id}.log`),
    };
  });
}

/** The first and last port of a node's cluster traffic in a drill: its cluster port, and then its workers' ports. */
export const peerPorts = ({ grpcPort, httpPort }: LocalNode): readonly [number, number] => [
  grpcPort,
  httpPort + portsPerNode - 1,
];

/** A secret from the environment takes precedence over the generated one, as one among the extra arguments does. */
const secretFile = (options: LocalOptions): string =>
  process.env['TORCHRING_CLUSTER_SECRET_FILE'] || generatedSecretFile(options.dataPath);

/** Whether the user has set a flag of the nodes, in any way. */
export const isGiven = ({ extraArguments }: LocalOptions, flag: string): boolean =>
  Boolean(process.env[environmentName(flag)]) ||
  extraArguments.some((word) => [`--${flag}`, `--no-${flag}`].includes(word.split('=')[0] ?? ''));

/** The flags that make a local cluster convenient, less those that the user has set. */
export function defaultFlags(options: LocalOptions, hasMachine: boolean): string[] {
  const isLoopback = !options.extraArguments.some((word) =>
    /^--(web|alertmanager)\.listen-address(?!=(127\.0\.0\.1:|localhost:|$))/.test(word),
  );
  const storesReceivers =
    isLoopback &&
    options.alertmanagerConfigFile !== undefined &&
    !isGiven(options, 'alertmanager.teams.enable');
  // Only a sole user may point a receiver at this machine.
  const hosts = isGiven(options, 'web.access.file') ? '*' : '*,127.0.0.0/8,::1';
  return [
    'config.auto-reload',
    'config.auto-reload-interval=2s',
    ...(options.configFile === undefined
      ? [`web.dashboards.home=torchring-${hasMachine ? 'machine' : 'cluster'}`]
      : []),
    ...(storesReceivers ? ['alertmanager.teams.enable', `alertmanager.teams.allowed-host=${hosts}`] : []),
  ].flatMap((flag) => (isGiven(options, flag.split('=')[0] ?? '') ? [] : `--${flag}`));
}

/** Each worker takes about 30 MB even while it is idle, and few local clusters have work for more. */
const workersMax = 2;

/** The nodes share the cores and the CPU quota of `local`. A range of worker ports limits the number by itself. */
function workersFlag(options: LocalOptions, nodes: number): string[] {
  if (isGiven(options, 'workers') || isGiven(options, 'cluster.worker-ports')) return [];
  const cores = Math.min(availableParallelism(), cgroupCores());
  return [`--workers=${Math.min(workersMax, defaultWorkers(nodes, cores))}`];
}

/** Docker Desktop's containers, such as Grafana, reach loopback under its name. A flag would override the user's variable. */
function hostFlags(): string[] {
  if (process.env[environmentName('web.allowed-host')]) return [];
  const names = [hostname(), 'host.docker.internal'].filter((name) => /^[\w.-]+$/.test(name));
  return names.map((name) => `--web.allowed-host=${name}`);
}

/** The arguments of `torchring` that start one of them. */
export function nodeArguments(node: LocalNode, all: readonly LocalNode[], options: LocalOptions): string[] {
  const configFile = options.configFile ?? join(options.dataPath, 'prometheus.yml');
  const alertmanager =
    options.alertmanagerConfigFile === undefined
      ? []
      : [`--alertmanager.config.file=${options.alertmanagerConfigFile}`];
  return [
    'node',
    `--node.id=${node.id}`,
    `--config.file=${configFile}`,
    `--storage.tsdb.path=${node.dataPath}`,
    `--web.listen-address=127.0.0.1:${node.httpPort}`,
    `--alertmanager.listen-address=127.0.0.1:${node.alertmanagerPort}`,
    '--cluster.name=local',
    `--cluster.secret-file=${secretFile(options)}`,
    `--cluster.listen-address=127.0.0.1:${node.grpcPort}`,
    `--cluster.expect=${all.length}`,
    ...all.filter((other) => other !== node).map((other) => `--cluster.join=127.0.0.1:${other.grpcPort}`),
    ...hostFlags(),
    '--memory.shared',
    ...workersFlag(options, all.length),
    '--web.enable-lifecycle',
    '--web.enable-pushgateway',
    '--web.enable-rules-api',
    '--web.enable-dashboards-api',
    '--web.enable-remote-write-receiver',
    ...alertmanager,
    ...options.extraArguments,
  ];
}

/** A prometheus.yml that has the cluster scrape itself, and the node exporter at `machine`. */
export function selfScrapeConfig(
  all: readonly LocalNode[],
  machine: string | undefined,
  interval = '5s',
): string {
  const targets = all.map((node) => `          - localhost:${node.httpPort}`).join('\n');
  return [
    '# Written by "torchring local": the cluster scrapes itself. Give your own with --config.file.',
    'global:',
    `  scrape_interval: ${interval}`,
    '  evaluation_interval: 5s',
    '',
    'scrape_configs:',
    '  - job_name: torchring',
    '    static_configs:',
    '      - targets:',
    targets,
    ...(machine === undefined
      ? []
      : ['  - job_name: node', '    static_configs:', `      - targets: ['${machine}']`]),
    '',
  ].join('\n');
}
