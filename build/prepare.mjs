/** npm's `prepare` script: builds what the package ships: dist/server, dist/ui and the list of their packages. */
import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { buildUi, lacksBuildTools, warn } from './checkout.mjs';
import { sbomOf, sbomPath } from './sbom.mjs';

const exists = (path) => existsSync(new URL(`../${path}`, import.meta.url));

// A global install from git or from a folder runs this script without installing any dependency.
if (!exists('node_modules/esbuild')) {
  process.stderr.write(
    'torchring: the build tools are not installed, as in any global install. In a checkout, run "npm ci" first.\nFor a git URL, run "npm pack URL", and install the file that it writes.\n',
  );
  process.exit(1);
}

/** For a git URL, npm runs this script twice in a clone in its cache, and hides the output. */
const isGitClone = import.meta.url.includes('/_cacache/tmp/');
const isPacking = isGitClone || ['pack', 'publish'].includes(process.env.npm_command);
if (isGitClone && exists(sbomPath)) process.exit(0);

function tellTerminal(text) {
  try {
    if (isGitClone && existsSync('/dev/tty')) appendFileSync('/dev/tty', `\r\x1b[Ktorchring: ${text}\n`);
  } catch {
    // The process has no terminal.
  }
}

/** Resolves with the failure, if any. */
const attempt = (what, building) =>
  building.then(
    () => tellTerminal(`built ${what}`),
    (error) => ({ what, error }),
  );

tellTerminal('building the server and the UI, which takes about a minute');
const { shippedLicenses, shipServer } = await import('./ship.mjs');
// The UI first: it is built by another process, while this one waits for the bundle.
const ui = attempt('the UI', buildUi());
const failures = [await attempt('the server bundle', shipServer()), await ui].filter(Boolean);
if (failures.length === 0)
  writeFileSync(new URL(`../${sbomPath}`, import.meta.url), sbomOf(shippedLicenses()));
for (const failure of failures) {
  warn(`${failure.what} was not built`, failure.error);
  // A checkout runs without the bundle and without the UI. A package must have both.
  if (isPacking || !lacksBuildTools(failure.error)) process.exitCode = 1;
}
