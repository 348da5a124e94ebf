/** Which test files `npm test` runs, and how much of a core each needs. */
import { globSync } from 'node:fs';
import { matchesGlob } from 'node:path';

export type Tier = 'quick' | 'slow' | 'all';

const allTests = ['src/**/*.test.ts', 'ui/src/**/*.test.ts', 'test/**/*.test.ts'];

/** Everything else is in the slow tier. */
const quick = [
  'src/**',
  'ui/**',
  'test/{docs,runner,tidy}/*',
  'test/access/routes.test.ts',
  'test/scenario/processes.test.ts',
  'test/simulation/nodes/{power,rules}.test.ts',
  'test/upgrade/released_data.test.ts',
];

/** Exceptions from `quick`: comparisons with the real programs, real timeouts, and long randomized runs. */
const slow = [
  'src/**/{fuzz,peer,peers,*_model}.test.ts',
  'src/cluster/{cluster_node,ring/table}.test.ts',
  'src/lib/config/config.test.ts',
  'src/collect/discovery/group_list.test.ts',
  'src/lib/model/regex/anchored_regex.test.ts',
  'src/storage/limits/allowances.test.ts',
  'src/node/storage/storage_engine.test.ts',
  'src/query/promql/distribute/*',
  'src/query/distributed/cache/range_cache.test.ts',
  'src/remote/client/write/{position,requests}.test.ts',
  'src/storage/replication/reconciliation/reconciliation.test.ts',
  'src/lib/runtime/threads/threads.test.ts',
  'src/storage/shards/{downsampling,totals}.test.ts',
  'src/storage/tsdb/{engines,full_disk}.test.ts',
  'src/storage/tsdb/{shard,window}/*',
];

/** These start real processes and mostly wait for scrapes, elections and timeouts. */
const mostlyWaiting = [
  'test/{access,alerting,cluster,http,import,limits,peers,remote_storage,repair,replication,scenario,transfer}/**',
  'test/upgrade/released_data.test.ts',
];

/** These check every scrape of a short interval, so a busy neighbour would fail them. */
const alone = [
  'test/scenario/{heavy_queries,reload}.test.ts',
  'test/peers/{scrape_scripts,side_by_side}.test.ts',
];

/** These only compute, in virtual time, so no neighbour can fail them. */
const computing = ['test/simulation/**'];

const matches = (file: string, patterns: readonly string[]): boolean =>
  patterns.some((pattern) => matchesGlob(file, pattern));

export const tierOf = (file: string): Tier =>
  matches(file, quick) && !matches(file, slow) ? 'quick' : 'slow';

/** Such files run one after the other at the lowest priority, on the CPU time that the others leave. */
export const runsInBackground = (file: string): boolean =>
  tierOf(file) === 'slow' && matches(file, computing);

export function coresFor(file: string): number {
  if (matches(file, alone)) return Number.POSITIVE_INFINITY;
  return matches(file, mostlyWaiting) ? 0.75 : 1;
}

/** Those that run alone come first, then the rest of test/: a run should not end with one long file. */
export function testFiles(tier: Tier): string[] {
  const files = globSync(allTests).filter((file) => tier === 'all' || tierOf(file) === tier);
  const rank = (file: string): number => Number(matches(file, alone)) + Number(file.startsWith('test/'));
  return files.sort().sort((a, b) => rank(b) - rank(a));
}
