/** Which tier a test file is in, and whether it starts real processes. */
import { globSync } from 'node:fs';
import { matchesGlob } from 'node:path';

export const tiers = {
  quick: 'Unit tests, released data and a real three-node cluster; the default',
  core: 'The seeded simulators, and one test with real processes for each part of the product',
  slow: 'Every other test file: browsers, real processes and the real programs',
} as const;

export type Tier = keyof typeof tiers;

const allTests = ['src/**/*.test.ts', 'ui/src/**/*.test.ts', 'test/**/*.test.ts'];

const quick = [
  'src/**',
  'ui/**',
  'test/{docs,runner,tidy}/*',
  'test/access/routes.test.ts',
  'test/scenario/processes.test.ts',
  'test/simulation/nodes/{power,rules}.test.ts',
  'test/upgrade/released_data.test.ts',
];

/** Exceptions from the other tiers: comparisons with the real programs, real timeouts, and runs that take minutes. */
const slow = [
  'src/**/{fuzz,peer,peers,*_model}.test.ts',
  'src/cluster/{cluster_node,ring/table}.test.ts',
  'src/lib/config/config.test.ts',
  'src/collect/discovery/group_list.test.ts',
  'src/lib/model/regex/anchored_regex.test.ts',
  'src/storage/ingest/series_cache.test.ts',
  'src/services/limits/allowances.test.ts',
  'src/node/storage/{storage_engine,store_mover}.test.ts',
  'src/query/promql/distribute/*',
  'src/query/distributed/cache/result_cache.test.ts',
  'src/remote/write/{position,requests}.test.ts',
  'src/storage/replication/reconciliation/reconciliation.test.ts',
  'src/lib/runtime/threads/threads.test.ts',
  'src/query/serving/downsampling.test.ts',
  'src/storage/tsdb/{engines,full_disk}.test.ts',
  'src/storage/tsdb/{shard,split}/*',
  'test/simulation/nodes/{alerting,alert_listings,bucket,bucket_reads,bucket_copies,clocks,connections,deletion,disk_faults,failover,label_cache,large_cluster,large_rule,last_of_two,lost_disks,partition,retention,series_limits,split,split_history,staleness}.test.ts',
];

/** One file for each group of src/, and one for the UI. `test/scenario/processes.test.ts` covers the node as a whole. */
const parts = {
  cluster: 'test/cluster/recover.test.ts',
  collect: 'test/discovery/cluster.test.ts',
  storage: 'test/repair/single_node.test.ts',
  query: 'test/scenario/query_limits.test.ts',
  alerts: 'test/alerting/operations.test.ts',
  remote: 'test/remote_storage/node.test.ts',
  bulk: 'test/transfer/backup.test.ts',
  server: 'test/access/access.test.ts',
  tools: 'test/peers/exporters/blackbox.test.ts',
  ui: 'test/ui/links.test.ts',
};

const core = ['test/simulation/**', 'test/conformance/*', ...Object.values(parts)];

/** These start no cluster of processes, so they run side by side. */
const computing = [
  'src/**',
  'ui/**',
  'test/{conformance,docs,runner,simulation,tidy}/**',
  'test/access/routes.test.ts',
  'test/fuzz/promql/*',
];

const matches = (file: string, patterns: readonly string[]): boolean =>
  patterns.some((pattern) => matchesGlob(file, pattern));

export function tierOf(file: string): Tier {
  if (matches(file, slow)) return 'slow';
  if (matches(file, quick)) return 'quick';
  return matches(file, core) ? 'core' : 'slow';
}

export const startsProcesses = (file: string): boolean => !matches(file, computing);

/** `{a,b}/c` gives `a/c` and `b/c`. */
function alternatives(pattern: string): string[] {
  const [braces, list] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (braces === undefined || list === undefined) return [pattern];
  return list.split(',').flatMap((one) => alternatives(pattern.replace(braces, one)));
}

/**
 * Those under test/ come first: a run should not end with one long file. Throws if a pattern matches no file, because a
 * renamed test would otherwise change its tier unnoticed.
 */
export function testFiles(tier: Tier | 'all', files: readonly string[] = globSync(allTests)): string[] {
  const unused = [...quick, ...slow, ...core, ...computing]
    .flatMap(alternatives)
    .filter((pattern) => !files.some((file) => matchesGlob(file, pattern)));
  if (unused.length > 0) throw new Error(`test/runner/tiers.ts: no test file matches ${unused.join(', ')}`);
  const rank = (file: string): number => Number(file.startsWith('test/'));
  return files
    .filter((file) => tier === 'all' || tierOf(file) === tier)
    .sort()
    .sort((a, b) => rank(b) - rank(a));
}
