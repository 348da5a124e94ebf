/** `node build/audit.mjs LIST [OPTION...]` runs `npm audit`, with those options, on exactly the packages of a CycloneDX list. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const [list, ...options] = process.argv.slice(2);
const directory = mkdtempSync(join(tmpdir(), 'torchring-audit-'));
try {
  const { components = [] } = JSON.parse(readFileSync(list, 'utf8'));
  if (components.length === 0) throw new Error('it lists no packages');
  const dependencies = {};
  const packages = { '': { dependencies } };
  for (const { name, version } of components) {
    // A package can be bundled in several versions.
    const alias = `${name}-${version}`;
    dependencies[alias] = `npm:${name}@${version}`;
    packages[`node_modules/${alias}`] = { name, version };
  }
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ dependencies }));
  writeFileSync(join(directory, 'package-lock.json'), JSON.stringify({ lockfileVersion: 3, packages }));
  process.stdout.write(`Auditing the ${components.length} packages of ${list}\n`);
  const { status, error } = spawnSync('npm', ['audit', `--prefix=${directory}`, ...options], {
    stdio: 'inherit',
    timeout: 300_000,
  });
  if (error !== undefined) throw error;
  process.exitCode = status ?? 1;
} catch (error) {
  process.stderr.write(`torchring: failed to audit ${list}: ${error.message}\n`);
  process.exitCode = 2;
} finally {
  rmSync(directory, { recursive: true });
}
