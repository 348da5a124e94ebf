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
  'test/scenario/processes.test.ts',
  'test/simulation/nodes/{power,rules}.test.ts',
  'test/upgrade/released_data.test.ts',
];

/** Exceptions from `quick`: comparisons with the real programs, and long randomized runs. */
const slow = ['src/**/{peer,peers}.test.ts', 'src/tsdb/**/*_model.test.ts', 'src/tsdb/full_disk.test.ts'];

/** These start real processes and mostly wait for scrapes, elections and timeouts. */
const mostlyWaiting = ['test/{alerting,cluster,http,limits,peers,repair,replication,scenario}/**'];

const matches = (file: string, patterns: readonly string[]): boolean =>
  patterns.some((pattern) => matchesGlob(file, pattern));

export const tierOf = (file: string): Tier =>
  matches(file, quick) && !matches(file, slow) ? 'quick' : 'slow';

export const coresFor = (file: string): number => (matches(file, mostlyWaiting) ? 0.5 : 1);

/** Those under test/ come first: they take longest, and a run should not end with one of them alone. */
export function testFiles(tier: Tier): string[] {
  const files = globSync(allTests).filter((file) => tier === 'all' || tierOf(file) === tier);
  return files.sort().sort((a, b) => Number(b.startsWith('test/')) - Number(a.startsWith('test/')));
}
