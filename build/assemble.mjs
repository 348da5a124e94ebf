/** Puts together a directory that runs without Node.js or npm. The archive, the .deb and the image are made from it. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { addLibatomic } from './libatomic.mjs';
import { installedPackages } from './packages.mjs';
import { sbomOf, sbomPath } from './sbom.mjs';
import { root, shippedLicenses, shipServer, vendor } from './ship.mjs';

const platform = `linux-${process.arch}`;
const read = (path) => readFileSync(join(root, path), 'utf8');
export const manifest = JSON.parse(read('package.json'));

/** Replaces the launcher's first line. The shell runs the second line, which Node.js reads as a string and a comment. */
const ownNode = `#!/bin/sh
':' //; here=$(dirname "$(readlink -f "$0")"); export LD_LIBRARY_PATH="\${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$here/../lib"; [ -f "$here/launcher.mjs" ] && exec "$here/node" "$0" "$@"; echo "torchring: this file needs the rest of its directory; link to it instead of copying it" >&2; exit 2`;

/** Returns the directory of the Node.js that build/node pins. */
function fetchNode() {
  const node = `build/node/node_modules/node-${platform}`;
  const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--include=optional', '--loglevel=error'];
  execFileSync('npm', ['ci', `--prefix=${join(root, 'build/node')}`, ...options], { timeout: 300_000 });
  if (process.platform !== 'linux' || !existsSync(join(root, node)))
    throw new Error(
      `failed to fetch node-${platform} from npm; the packages are built on Linux for amd64 or arm64`,
    );
  return node;
}

/** The UI must have been built. `libraries` are added for other programs than the server. */
export async function assemble(directory, libraries = []) {
  const node = fetchNode();
  await shipServer();
  const copy = (from, to = from) => cpSync(join(root, from), join(directory, to), { recursive: true });
  const installed = [...installedPackages, `@napi-rs/snappy-${platform}-gnu`].map(
    (name) => `node_modules/${name}`,
  );
  for (const path of [...globSync(manifest.files, { cwd: root }), ...installed, 'LICENSE']) copy(path);
  copy(`${node}/bin/node`, 'bin/node');
  const libatomicLicense = addLibatomic(directory);
  copy('deploy/prometheus.yml', 'prometheus.yml');
  for (const unit of ['torchring.service', 'torchring-backup.service', 'torchring-backup.timer'])
    copy(`deploy/systemd/${unit}`, unit);
  for (const path of globSync('dist/server/node_modules/**/prebuilds/{*,*/*musl*}', { cwd: directory }))
    if (basename(path) !== platform) rmSync(join(directory, path), { recursive: true, force: true });

  const { name, version, license, type } = manifest;
  writeFileSync(join(directory, 'package.json'), `${JSON.stringify({ name, version, license, type })}\n`);
  writeFileSync(
    join(directory, 'bin/torchring'),
    read('bin/torchring').replace(/.*/, () => ownNode),
  );
  symlinkSync('bin/torchring', join(directory, 'torchring'));
  const vendored = await Promise.all(
    libraries.map((library) => vendor(library, join(directory, 'node_modules'))),
  );
  const licenses = shippedLicenses([node, ...installed, ...vendored.flat()]);
  writeFileSync(
    join(directory, 'THIRD_PARTY_LICENSES.md'),
    `# Licences of bundled software\n\n${libatomicLicense}\n${licenses}`,
  );
  writeFileSync(join(directory, sbomPath), sbomOf(licenses));
}
