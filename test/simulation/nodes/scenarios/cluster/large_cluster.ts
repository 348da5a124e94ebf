/**
 * A healthy cluster of any size under one fixed load, and what its nodes send each other. Targets have one series each
 * and form jobs of 100. Rules form groups of 20, each about one job: 2 record a sum, 4 alert on its series without
 * firing, and 14 alert on metrics that do not exist. Everything runs every 30 s.
 */
import { VirtualCluster } from '../../simulator/cluster.ts';
import { type VirtualConfig, virtualSource } from '../../simulator/config.ts';
import { type Sent, Traffic, type TrafficKind } from '../../simulator/traffic.ts';

export interface LargeCluster {
  readonly nodes: number;
  readonly workers: number;
  readonly shards: number;
  readonly targets: number;
  readonly rules: number;
}

/** The traffic of one node. Messages and bytes are per minute. */
export interface NodeTraffic extends Sent {
  readonly kinds: ReadonlyMap<TrafficKind, Sent>;
  readonly connections: number;
}

export interface LargeRun {
  readonly idle: readonly NodeTraffic[];
  /** The first two intervals after the configuration is loaded. */
  readonly starting: readonly NodeTraffic[];
  readonly loaded: readonly NodeTraffic[];
}

const intervalMs = 30_000;
const targetsPerJob = 100;
const rulesPerGroup = 20;

function ruleOf(group: number, index: number, job: string): object {
  if (index < 2)
    return { record: `job:load:sum${index}`, expr: `sum(load{job="${job}"})`, labels: { group: `${group}` } };
  const metric = index < 6 ? 'load' : `absent_${index}`;
  return { alert: `High${index}`, expr: `${metric}{job="${job}"} > ${index}` };
}

function configOf({ targets, rules }: LargeCluster): VirtualConfig {
  const jobs = Math.ceil(targets / targetsPerJob);
  const addresses = Array.from({ length: targets }, (_, i) => `target-${i}:80`);
  const groups = Array.from({ length: Math.ceil(rules / rulesPerGroup) }, (_, group) => ({
    name: `group-${group}`,
    rules: Array.from({ length: rulesPerGroup }, (_, index) => ruleOf(group, index, `job-${group % jobs}`)),
  }));
  return {
    sections: {
      global: { scrape_interval: `${intervalMs}ms`, evaluation_interval: `${intervalMs}ms` },
      scrape_configs: Array.from({ length: jobs }, (_, job) => ({
        job_name: `job-${job}`,
        static_configs: [{ targets: addresses.slice(job * targetsPerJob, (job + 1) * targetsPerJob) }],
      })),
    },
    rules: JSON.stringify({ groups }),
  };
}

/** Traffic is low in a cluster that does not do its work, too. */
async function checkWork(cluster: VirtualCluster, { targets, rules }: LargeCluster): Promise<void> {
  const expected = { load: targets, 'job:load:sum1': Math.ceil(rules / rulesPerGroup) };
  for (const [metric, count] of Object.entries(expected)) {
    const expr = `count(last_over_time(${metric}[${intervalMs + 2_000}ms]))`;
    const result = await cluster.node('node-1').query(expr, cluster.world.clock.nowMs());
    const found = Number(result?.[0]?.values[0]?.[1] ?? 0);
    if (found !== count) throw new Error(`${expr} is ${found} instead of ${count}`);
  }
}

export function runLargeCluster(
  size: LargeCluster,
  onProgress: (step: string) => void = () => undefined,
): Promise<LargeRun> {
  const { nodes, workers, shards } = size;
  const pace = { lateMs: 3, copyMs: 0, diskMs: 0 };
  const cluster = new VirtualCluster({ seed: 1, nodes, workers, shards, copies: 2, pace });
  const traffic = new Traffic();
  cluster.network.traffic = traffic;
  cluster.targets.expose = () => 'load 1\n';
  const count = async (step: string, forMs: number): Promise<NodeTraffic[]> => {
    onProgress(step);
    traffic.reset();
    await cluster.pause(forMs);
    return cluster.nodes.map(({ id }) => perMinute(traffic, id, forMs));
  };
  const run = async (): Promise<LargeRun> => {
    onProgress('bootstrap');
    await cluster.start();
    await cluster.pause(intervalMs / 3);
    const idle = await count('idle', intervalMs);
    onProgress('configuration');
    const config = await virtualSource(cluster.targets, () => configOf(size)).load();
    await Promise.all(cluster.nodes.map(({ services }) => services?.applier.apply(config)));
    const starting = await count('starting', 2 * intervalMs);
    const loaded = await count('loaded', intervalMs);
    await checkWork(cluster, size);
    return { idle, starting, loaded };
  };
  return cluster.world.runUntil(run());
}

function perMinute(traffic: Traffic, node: string, countedMs: number): NodeTraffic {
  const factor = 60_000 / countedMs;
  const all = { messages: 0, bytes: 0, kinds: new Map<TrafficKind, Sent>() };
  for (const [kind, { messages, bytes }] of traffic.sentBy(node)) {
    all.kinds.set(kind, { messages: messages * factor, bytes: bytes * factor });
    all.messages += messages * factor;
    all.bytes += bytes * factor;
  }
  return { ...all, connections: traffic.connectionsOf(node) };
}

export const meanOf = (nodes: readonly NodeTraffic[], value: (node: NodeTraffic) => number): number =>
  nodes.reduce((sum, node) => sum + value(node), 0) / nodes.length;
