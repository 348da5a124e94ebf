/** npm's `prepare` script: builds what the package ships, dist/server and dist/ui. */
import { cpSync, existsSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import { buildUi, ensureBundle } from './checkout.mjs';

const shipped = new URL('../dist/server', import.meta.url);
const bundle = await ensureBundle();
rmSync(shipped, { recursive: true, force: true });
cpSync(bundle, shipped, { recursive: true, filter: (path) => basename(path) !== 'compile-cache' });

// `npm ci --omit=dev` yields a node without the UI. A package must have it.
const isPacking = ['pack', 'publish'].includes(process.env.npm_command);
if (isPacking || existsSync(new URL('../node_modules/vite', import.meta.url))) await buildUi();
else process.stderr.write('torchring: the UI was not built, because dev dependencies are not installed\n');
