/** `node build/image.mjs DIRECTORY` writes the files of the image: those of the archive, and the libraries of the programs in docker/. */
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { assemble } from './assemble.mjs';
import { licensesOf } from './licenses.mjs';
import { root, vendor } from './ship.mjs';

const directory = process.argv[2];
await assemble(directory);
// A node without --config.file would find the example in its working directory.
rmSync(join(directory, 'prometheus.yml'));
const packages = await Promise.all(
  ['pino', 'prom-client'].map((name) => vendor(name, join(directory, 'node_modules'))),
);
appendFileSync(
  join(directory, 'THIRD_PARTY_LICENSES.md'),
  `\n${licensesOf(packages.flat().map((path) => join(root, path)))}`,
);
