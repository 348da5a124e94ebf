/** Starts the compared programs. They have no result cache, and send no notifications. */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { freePorts, peersDirectory } from '../../../src/lib/base/testing/peer.ts';
import { BenchCluster } from '../../cluster/support/bench_cluster.ts';
import { type PeerProcess, startProcess } from '../../peers/process.ts';
import { isChosen } from '../../peers/side_by_side.ts';

export interface Work {
  readonly scrapeConfigs: readonly { readonly job_name: string | undefined }[];
  readonly ruleFile: string;
}

export interface Program {
  readonly name: string;
  /** Programs with the same value share their history. */
  readonly folder: string;
  /** MetricsQL differs from PromQL on purpose. */
  readonly isPromql: boolean;
  /** Without `work` it only takes remote writes. The first process serves queries, and the last lists the rules. */
  start(directory: string, work?: Work): Promise<PeerProcess[]>;
}

const scraping = { scrape_interval: '30s', scrape_timeout: '30s' };

const configOf = (
  work: Work | undefined,
  jobs: readonly object[] | undefined = work?.scrapeConfigs,
): string =>
  stringify({
    global: { ...scraping, evaluation_interval: '30s' },
    scrape_configs: jobs,
    rule_files: work && [work.ruleFile],
  });

async function startPeer(
  program: string,
  directory: string,
  listenFlag: string,
  flags: readonly string[],
): Promise<PeerProcess> {
  const [port = 0] = await freePorts(1);
  const logFile = join(directory, `${program}.log`);
  return startProcess({
    program,
    flags: [`${listenFlag}=127.0.0.1:${port}`, ...flags],
    port,
    readyPath: '/-/ready',
    logFile,
  });
}

export const prometheus: Program = {
  name: 'Prometheus',
  folder: 'Prometheus',
  isPromql: true,
  async start(directory, work) {
    const config = join(directory, 'prometheus.yml');
    await writeFile(config, configOf(work));
    const flags = [
      `--config.file=${config}`,
      `--storage.tsdb.path=${join(directory, 'data')}`,
      '--web.enable-remote-write-receiver',
    ];
    return [await startPeer('prometheus', directory, '--web.listen-address', flags)];
  },
};

const victoriaMetrics: Program = {
  name: 'VictoriaMetrics',
  folder: 'VictoriaMetrics',
  isPromql: false,
  async start(directory, work) {
    const config = join(directory, 'scrape.yml');
    await writeFile(config, stringify({ global: scraping, scrape_configs: work?.scrapeConfigs ?? [] }));
    // Its cache stays on for rules. Dashboards bypass it with `nocache`.
    const server = await startPeer('victoria-metrics', directory, '-httpListenAddr', [
      `-storageDataPath=${join(directory, 'data')}`,
      `-promscrape.config=${config}`,
      '-promscrape.maxScrapeSize=1GB',
      '-search.maxQueueDuration=2m',
    ]);
    if (work === undefined) return [server];
    const flags = [
      `-rule=${work.ruleFile}`,
      '-evaluationInterval=30s',
      `-datasource.url=${server.url}`,
      `-remoteWrite.url=${server.url}`,
      '-notifier.blackhole',
    ];
    try {
      return [server, await startPeer('vmalert', directory, '-httpListenAddr', flags)];
    } catch (error) {
      await server.kill();
      throw error;
    }
  },
};

interface Layout {
  readonly nodes: number;
  readonly workers: number;
  /** kube-state-metrics is spread over the shards in all of the history. Otherwise a cluster spreads it at the start of the run. */
  readonly isSettled?: boolean;
}

const largeJob = 'kube-state-metrics';

/** The scrape configurations, with `placement_labels` for the large job even while nothing is scraped. */
export function withPlacement(work: Work | undefined): object[] {
  const jobs = work?.scrapeConfigs ?? [{ job_name: largeJob }];
  return jobs.map((job) => (job.job_name === largeJob ? { ...job, placement_labels: ['pod'] } : job));
}

const torchring = (name: string, { nodes, workers, isSettled = false }: Layout): Program => ({
  name,
  folder: nodes === 1 ? '1-node' : `${nodes}-nodes${isSettled ? '-settled' : ''}`,
  isPromql: true,
  async start(directory, work) {
    const policy = stringify({ spread_large_targets: work !== undefined });
    // More workers would add stores to the history that they share.
    const flags = ['--query.cache-size=0', `--workers=${work ? workers : 1}`];
    const config = configOf(work, isSettled ? withPlacement(work) : undefined);
    const options = { directory, nodes, copies: Math.min(2, nodes), flags, config, policy };
    return (await BenchCluster.start(options)).nodes;
  },
});

/** Those that are installed and chosen. Prometheus comes first, since the others are compared with it. */
export function chosenPrograms(): Program[] {
  const has = (program: string): boolean => existsSync(join(peersDirectory, program));
  return [
    ...(has('prometheus') ? [prometheus] : []),
    torchring('1 worker', { nodes: 1, workers: 1 }),
    torchring('2 workers', { nodes: 1, workers: 2 }),
    torchring('4 workers', { nodes: 1, workers: 4 }),
    torchring('3 nodes', { nodes: 3, workers: 1 }),
    torchring('3 settled nodes', { nodes: 3, workers: 1, isSettled: true }),
    ...(has('victoria-metrics') && has('vmalert') ? [victoriaMetrics] : []),
  ].filter(({ name }) => isChosen(name));
}
