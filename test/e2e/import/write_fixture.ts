/**
 * node test/e2e/import/write_fixture.ts PATH_OF_PROMETHEUS VERSION
 *
 * Writes a data directory for the quick tests, with the samples that this Prometheus itself returns from it.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fixturesDirectory } from '../../../src/bulk/migrate/testing/sources.ts';
import { writeHistory } from './history.ts';

const [program = '', version = ''] = process.argv.slice(2);
const cleanups: (() => unknown)[] = [];
try {
  const { prometheus, directory, expected } = await writeHistory(
    { after: (cleanup) => void cleanups.unshift(cleanup as () => unknown) },
    {
      program,
      isVersion3: version.startsWith('3'),
      startMs: Date.UTC(2026, 0, 1, 14),
      hours: 14.5,
      stepMs: 600_000,
      instances: 2,
    },
  );
  writeFileSync(join(directory, 'expected.json'), JSON.stringify(expected));
  await prometheus.stop();
  const archive = join(fixturesDirectory, `prometheus-${version}.tar.gz`);
  execFileSync('tar', [
    '-czf',
    archive,
    '--exclude=queries.active',
    '--owner=0',
    '--group=0',
    '-C',
    directory,
    '.',
  ]);
} finally {
  for (const cleanup of cleanups) await cleanup();
}
