/** Which suite a test file is in, whether it starts real processes, and which files share its process. */
import { globSync } from 'node:fs';
import { dirname, matchesGlob } from 'node:path';

export const allTests: readonly string[] = ['src/**/*.test.ts', 'ui/src/**/*.test.ts', 'test/**/*.test.ts'];

/** The riskiest code: all of its tests run before a change lands, whatever their names. */
const shard = 'src/storage/tsdb/shard/**';

const quick = [
  'src/**',
  'ui/**',
  'test/{runner,tidy}/*',
  'test/e2e/access/routes.test.ts',
  'test/e2e/node/processes.test.ts',
  'test/simulation/nodes/scenarios/*/{power,rules}.test.ts',
];

/** These are in neither `quick` nor `core`: comparisons with the real programs, real timeouts, and runs that take minutes. */
const slow = [
  'src/**/{fuzz,peer,peers,*_model}.test.ts',
  'src/cluster/{cluster_node,ring/table}.test.ts',
  'src/lib/config/config.test.ts',
  'src/collect/discovery/group_list.test.ts',
  'src/lib/model/regex/anchored_regex.test.ts',
  'src/storage/ingest/{series_cache,senders/sender_choice,pushed/otlp_cache}.test.ts',
  'src/storage/tsdb/memory/series_table.test.ts',
  'src/alerts/{rules/large_rules,alertmanager/generated_files,alertmanager/notifiers/linked_messages}.test.ts',
  'src/query/distributed/{broadcast_sides,checked_joins,coordinator,placement_periods}.test.ts',
  'src/services/limits/allowances.test.ts',
  'src/node/storage/{storage_engine,store_mover}.test.ts',
  'src/query/promql/distribute/*',
  'src/query/distributed/cache/result_cache.test.ts',
  'src/remote/write/{position,requests}.test.ts',
  'src/storage/replication/{reconciliation/reconciliation,sync/sync}.test.ts',
  'src/lib/runtime/threads/threads.test.ts',
  'src/query/serving/{bounded_reads,downsampling,long_windows}.test.ts',
  'src/storage/tsdb/{engines,full_disk}.test.ts',
  'src/storage/tsdb/split/*',
  'test/simulation/simulation.test.ts',
];

/** One file for each group of src/, and one for the UI. `test/e2e/node/processes.test.ts` covers the node as a whole. */
const parts = {
  cluster: 'test/e2e/cluster/recover.test.ts',
  collect: 'test/e2e/discovery/cluster.test.ts',
  storage: 'test/e2e/repair/single_node.test.ts',
  query: 'test/e2e/query/query_limits.test.ts',
  alerts: 'test/e2e/alerting/operations.test.ts',
  remote: 'test/e2e/remote_storage/node.test.ts',
  bulk: 'test/e2e/transfer/backup.test.ts',
  server: 'test/e2e/access/access.test.ts',
  tools: 'test/compatibility/peers/exporters/blackbox.test.ts',
  services: 'test/compatibility/peers/takeover/takeover.test.ts',
  ui: 'test/e2e/ui/links.test.ts',
};

/** A scenario of whole nodes takes up to a minute, so only those of the riskiest mechanisms are here. */
const core = [
  'test/simulation/{*,*/*,nodes/simulator/**}',
  'test/simulation/nodes/scenarios/*/{authority,deletion,failover,fencing,gaps,minority_writes,partition,regressions,second_opinion,sick,write_order}.test.ts',
  'test/stress/durability/stores.test.ts',
  'test/compatibility/conformance/*',
  'test/compatibility/upgrade/{held_data,released_data}.test.ts',
  ...Object.values(parts),
];

/** These start no cluster that a stall would disturb, so they run in parallel. */
const computing = [
  'src/**',
  'ui/**',
  'test/{runner,simulation,tidy}/**',
  'test/compatibility/conformance/*',
  'test/e2e/access/routes.test.ts',
  'test/stress/durability/stores.test.ts',
  'test/stress/fuzz/promql/*',
];

/** These do not share a process. Two watch its heap or its threads, and the last would make its batch outlast all others. */
const solitary = [
  'src/lib/base/memory.test.ts',
  'src/lib/runtime/threads/threads.test.ts',
  'test/simulation/nodes/scenarios/random/history.test.ts',
];

/**
 * These run last and alone. Two keep the cores busy for minutes, which starves other clusters. The third takes most of a
 * node's CPU time away, and checks what the node does with the rest.
 */
const exclusive = ['test/e2e/limits/{full_cluster,owed_memory}.test.ts', 'test/e2e/node/drill_load.test.ts'];

interface FileSuite {
  readonly description: string;
  readonly patterns: readonly string[];
}

/**
 * .ci/run runs `quick` and `core`, and each other suite is a job of .ci/full. A file is in the first suite that matches it,
 * apart from the exceptions in `suiteOf`.
 */
export const fileSuites: Readonly<Record<string, FileSuite>> = {
  quick: { description: 'Unit tests and a real three-node cluster; the default', patterns: quick },
  core: {
    description:
      'The shard store, the simulators, released data, and real processes for each part of the product',
    patterns: core,
  },
  exclusive: { description: 'The tests that need all cores', patterns: exclusive },
  simulations: { description: 'The slow simulations', patterns: ['test/simulation/**'] },
  modules: {
    description: 'The slow tests of src/ and test/modules',
    patterns: [...computing, 'test/modules/**'],
  },
  releases: { description: 'The data of earlier releases', patterns: ['test/compatibility/upgrade/**'] },
  peers: {
    description: 'Comparisons with Prometheus and other real programs',
    patterns: ['test/compatibility/**'],
  },
  stress: {
    description: 'Real nodes: kills, load and limits',
    patterns: ['test/stress/**', 'test/e2e/limits/**'],
  },
  cluster: {
    description: 'Real nodes: membership, networks, starts and reloads',
    patterns: ['test/e2e/{cluster,node}/**'],
  },
  storage: {
    description: 'Real nodes: buckets, imports, remote storage, repairs and backups',
    patterns: ['test/e2e/{bucket,import,remote_storage,repair,transfer}/**'],
  },
  web: {
    description: 'Real nodes: access, HTTP APIs, queries and the UI',
    patterns: ['test/e2e/{access,explore,http,query,ui}/**'],
  },
  features: { description: 'Real nodes: alerting, discovery and every other test file', patterns: ['**'] },
};

/** One process for all simulations of a folder would end long after the others, and leave the other cores idle. */
const simulationsPerBatchMax = 8;

const matches = (file: string, patterns: readonly string[]): boolean =>
  patterns.some((pattern) => matchesGlob(file, pattern));

export function suiteOf(file: string): string | undefined {
  if (matchesGlob(file, shard)) return 'core';
  const barred = matches(file, slow) ? ['quick', 'core'] : [];
  return Object.entries(fileSuites).find(
    ([name, { patterns }]) => !barred.includes(name) && matches(file, patterns),
  )?.[0];
}

export const startsProcesses = (file: string): boolean => !matches(file, computing);

export const isSimulation = (file: string): boolean => file.startsWith('test/simulation/');

export const isExclusive = (file: string): boolean => matches(file, exclusive);

/**
 * The files of a top-level folder of src/ share a process, as do those of any other folder. The batches are the same in every
 * run, and so is the effect of one test on another. Simulations come last, because they wait for the real clusters to end.
 * Within each kind, the batches that take longest come first.
 */
export function batchesOf(files: readonly string[]): string[][] {
  const batches = Map.groupBy(files, (file) =>
    solitary.includes(file) ? file : (/^(src\/[^/]+|ui)\//.exec(file)?.[0] ?? dirname(file)),
  );
  const weight = (batch: string[]): number =>
    batch.some((file) => solitary.includes(file)) ? files.length : batch.length;
  const phase = (batch: string[]): number => Number(batch.some(isSimulation));
  return [...batches.values()]
    .flatMap((batch) => {
      const count = batch.some(isSimulation) ? Math.ceil(batch.length / simulationsPerBatchMax) : 1;
      return [...Map.groupBy(batch, (_, index) => index % count).values()];
    })
    .sort((a, b) => phase(a) - phase(b) || weight(b) - weight(a));
}

/** `{a,b}/c` gives `a/c` and `b/c`. */
function alternatives(pattern: string): string[] {
  const [braces, list] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (braces === undefined || list === undefined) return [pattern];
  return list.split(',').flatMap((one) => alternatives(pattern.replace(braces, one)));
}

/** Throws if a pattern matches no file, because a renamed test would otherwise change its suite unnoticed. */
export function testFiles(suite: string, files: readonly string[] = globSync(allTests)): string[] {
  const unused = [
    shard,
    ...slow,
    ...solitary,
    ...Object.values(fileSuites).flatMap(({ patterns }) => patterns),
  ]
    .flatMap(alternatives)
    .filter((pattern) => !files.some((file) => matchesGlob(file, pattern)));
  if (unused.length > 0)
    throw new Error(`test/runner/file_suites.ts: no test file matches ${unused.join(', ')}`);
  return files.filter((file) => suiteOf(file) === suite).sort();
}
