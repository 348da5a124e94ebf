/** npm's `prepare` script: builds what the package ships, dist/server and dist/ui. */
import { cpSync, existsSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import { buildUi, ensureBundle, lacksBuildTools, warn } from './checkout.mjs';

const isInstalled = (name) => existsSync(new URL(`../node_modules/${name}`, import.meta.url));

// A global install from git or from a folder runs this script without installing any dependency.
if (process.env.npm_config_global === 'true' && !isInstalled('esbuild')) {
  process.stderr.write(
    'torchring: npm cannot build a package during a global install. In a checkout, run "npm ci" first.\nFor a git URL, run: npm install -g "$(npm pack --silent URL)"\n',
  );
  process.exit(1);
}

const isPacking = ['pack', 'publish'].includes(process.env.npm_command);

/** A checkout runs without the bundle and without the UI. A package must have both. */
async function attempt(what, build) {
  try {
    await build();
  } catch (error) {
    warn(`${what} was not built`, error);
    if (isPacking || !lacksBuildTools(error)) process.exit(1);
  }
}

await attempt('the server bundle', async () => {
  const shipped = new URL('../dist/server', import.meta.url);
  const bundle = await ensureBundle();
  rmSync(shipped, { recursive: true, force: true });
  cpSync(bundle, shipped, { recursive: true, filter: (path) => basename(path) !== 'compile-cache' });
});

if (isPacking || isInstalled('vite')) await attempt('the UI', buildUi);
else process.stderr.write('torchring: the UI was not built, because dev dependencies are not installed\n');
