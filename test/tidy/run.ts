/** `node test/tidy/run.ts`: holds the tree against the rules; one line per finding, exit code 1 if there is any. */

import { fileURLToPath } from 'node:url';
import { longFunctions } from './long_functions.ts';
import { inherentCycles } from './modules.ts';
import {
  checkArrows,
  checkBannedCalls,
  checkCycles,
  checkDeadFiles,
  checkHeavyImports,
  checkIndexes,
  checkLayers,
  checkLongFunctions,
  type Finding,
  reportLongFiles,
} from './rules.ts';
import { readSources } from './source.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));
/** Started by name, not by import: the command's entry and the worker threads' entries. */
const entries = [
  'src/cli/main.ts',
  'src/server/web/password_thread.ts',
  'src/services/takeover/thread/takeover_thread.ts',
  'src/node/worker/worker_main.ts',
];

const files = readSources(root, ['src', 'proto', 'test', 'bench']);
const product = files.filter((file) => file.path.startsWith('src/'));
const findings: Finding[] = [
  ...checkLayers(files),
  ...checkArrows(files),
  ...checkCycles(files, inherentCycles),
  ...checkBannedCalls(files),
  ...checkHeavyImports(files),
  ...checkIndexes(files),
  ...checkDeadFiles(files, entries),
  ...checkLongFunctions(product, longFunctions),
];
for (const { path, line, message } of reportLongFiles(product))
  process.stdout.write(`note: ${path}:${line}: ${message}\n`);
for (const { path, line, message } of findings) process.stdout.write(`${path}:${line}: ${message}\n`);
process.stdout.write(`tidy: ${files.length} files, ${findings.length} findings\n`);
process.exitCode = findings.length === 0 ? 0 : 1;
