/** The suites that are a program with its own options, and the list of all suites. */
import { fileSuites } from './file_suites.ts';

export interface LongSuite {
  readonly description: string;
  /** Node.js' arguments. */
  readonly program: readonly string[];
  /** The option that takes the first seed. */
  readonly seedOption?: string;
}

export const longSuites: Readonly<Record<string, LongSuite>> = {
  upgrade: {
    description: 'A rolling upgrade from the last release; needs the git history',
    program: ['test/compatibility/upgrade/run.ts'],
  },
  rollback: {
    description:
      'The return to the last release after a held upgrade, and the refusal of the release before; needs the git history',
    program: ['test/compatibility/upgrade/going_back.ts'],
  },
  protocols: {
    description:
      'Gossip, Raft, placement and storage in the simulator (--seeds, --seed, --minutes, --storage)',
    program: ['test/simulation/run.ts'],
    seedOption: '--first',
  },
  nodes: {
    description: 'Whole nodes in the simulator (--seeds, --seed, --rounds, --shrink, --branches, --results)',
    program: ['test/simulation/nodes/run.ts'],
    seedOption: '--first',
  },
  days: {
    description:
      'Ordinary days in the simulator, beside a reference evaluator (--seeds, --seed, --size, --with, --without)',
    program: ['test/simulation/nodes/scenarios/days/run.ts'],
    seedOption: '--first',
  },
  'real-day': {
    description:
      'Such a day with real nodes, beside Prometheus and Alertmanager (--minutes, --seed, --kill, --join)',
    program: ['test/compatibility/peers/real_day.ts'],
    seedOption: '--seed',
  },
  'alerting-simulation': {
    description: 'Notifications under faults in the simulator (--seeds, --first, --trace)',
    program: ['test/simulation/nodes/scenarios/alerts/alerting_run.ts'],
    seedOption: '--first',
  },
  sick: {
    description:
      'Progress in the simulator while a node or a link is sick (--seeds, --first, --seed, --traces)',
    program: ['test/simulation/nodes/scenarios/random/sick_run.ts'],
    seedOption: '--first',
  },
  mutations: {
    description: 'That the simulators and tests detect broken rules (--only, --part)',
    program: ['test/simulation/mutations/run.ts'],
  },
  'leader-kills': {
    description: 'Repeated leader kills (--rounds, --nodes)',
    program: ['test/e2e/cluster/run.ts'],
  },
  kill: {
    description: 'A store under repeated SIGKILL (--rounds, --engine)',
    program: ['test/stress/kill/run.ts'],
    seedOption: '--seed',
  },
  replication: {
    description: 'Real nodes under faults and load (--rounds, --nodes, --witness)',
    program: ['test/stress/replication/run.ts'],
    seedOption: '--seed',
  },
  alerting: {
    description: 'Notifications of five real nodes under faults (--rounds, --seed)',
    program: ['test/e2e/alerting/run.ts'],
    seedOption: '--seed',
  },
  pushgateway: {
    description: 'Pushes and deletions during node kills',
    program: ['test/e2e/pushgateway/run.ts'],
  },
  remote: {
    description: 'Sending to Prometheus and VictoriaMetrics under faults (--kills)',
    program: ['test/e2e/remote_storage/run.ts'],
  },
  scale: {
    description: 'Three nodes to six and back, under load (--samples, --kills)',
    program: ['test/stress/scale/run.ts'],
  },
  week: {
    description: 'A week of samples (--days, --series)',
    program: ['test/stress/week/run.ts'],
  },
  'fuzz-promql': {
    description: 'Random query texts (--texts, --seed)',
    program: ['test/stress/fuzz/promql/run.ts'],
    seedOption: '--seed',
  },
  'fuzz-histograms': {
    description: 'Damaged native histograms in records, pages and head snapshots (--series, --seed)',
    program: ['test/stress/fuzz/histograms/run.ts'],
    seedOption: '--seed',
  },
  'fuzz-http': {
    description: 'Malformed requests and targets (--minutes, --seed)',
    program: ['test/stress/fuzz/http/run.ts'],
    seedOption: '--seed',
  },
  integration: {
    description: 'The compose cluster under faults; needs Docker, and TORCHRING_IMAGE=NAME skips the build',
    program: ['--test', 'test/integration/**/*.it.ts'],
  },
  packages: {
    description: 'Builds the archive and the .deb, and runs them in bare Debian containers; needs Docker',
    program: ['--test', 'test/e2e/package/standalone.it.ts'],
  },
  systemd: {
    description: 'Builds the .deb, and runs it under systemd; needs root, debootstrap and systemd-nspawn',
    program: ['--test', 'test/e2e/package/systemd.it.ts'],
  },
  ingestion: {
    description:
      'OTLP, remote write and scrapes beside Prometheus 3.12, with each feature flag; needs TORCHRING_PROMETHEUS',
    program: ['--test', 'test/compatibility/peers/ingestion.it.ts'],
  },
  chart: {
    description: 'The Helm chart on a Kubernetes node (--install-only); needs Docker and TORCHRING_KUBE_UP',
    program: ['test/e2e/kubernetes/cluster.ts'],
  },
  stack: {
    description:
      'The takeover of kube-prometheus-stack (--replicas 1|2, --shards 2); needs TORCHRING_STACK_CHART',
    program: ['test/e2e/kubernetes/stack/run.ts'],
  },
};

export function suiteList(): string {
  const rows = Object.entries({ ...fileSuites, ...longSuites });
  return rows.map(([name, { description }]) => `${name.padEnd(21)}${description}\n`).join('');
}
