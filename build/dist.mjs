/** `npm run dist`: writes the archive and the .deb for this machine's architecture, and their checksums, to dist/packages. */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { assemble, manifest } from './assemble.mjs';
import { root } from './ship.mjs';

const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
const name = `torchring-${manifest.version}-linux-${architecture}`;
const out = join(root, 'dist/packages');
const work = join(out, 'work');

const print = (line) => process.stdout.write(`${line}\n`);
const run = (cwd, command, ...words) =>
  execFileSync(command, words, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });

/** The builder's umask must not reach the packages. */
const setModes = (path) => run(root, 'chmod', '-R', 'u=rwX,go=rX,a-s', path);

function buildArchive() {
  setModes(join(work, name));
  run(
    work,
    'tar',
    '--sort=name',
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    '-czf',
    `../${name}.tar.gz`,
    name,
  );
  return `${name}.tar.gz`;
}

/** Consumes the archive's directory, so it must run after `buildArchive`. */
function buildDeb() {
  const tree = join(work, 'deb');
  const at = (path) => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    return join(tree, path);
  };
  const installed = at('usr/lib/torchring');
  renameSync(join(work, name), installed);
  symlinkSync('../lib/torchring/bin/torchring', at('usr/bin/torchring'));
  for (const [from, to] of [
    ['torchring.service', 'usr/lib/systemd/system/torchring.service'],
    ['torchring-backup.service', 'usr/lib/systemd/system/torchring-backup.service'],
    ['torchring-backup.timer', 'usr/lib/systemd/system/torchring-backup.timer'],
    ['prometheus.yml', 'etc/torchring/prometheus.yml'],
    ['LICENSE', 'usr/share/doc/torchring/copyright'],
    ['THIRD_PARTY_LICENSES.md', 'usr/share/doc/torchring/THIRD_PARTY_LICENSES.md'],
  ])
    renameSync(join(installed, from), at(to));
  edit(at('etc/torchring/prometheus.yml'), (text) =>
    text.replaceAll('deploy/rules/', '/usr/lib/torchring/$&'),
  );
  cpSync(join(root, 'deploy/systemd/environment'), at('etc/torchring/environment'));

  const files = run(tree, 'find', 'usr', '-type', 'f').trim().split('\n').sort();
  cpSync(join(root, 'build/debian'), at('DEBIAN'), { recursive: true });
  writeFileSync(at('DEBIAN/md5sums'), run(tree, 'md5sum', ...files));
  const fields = {
    // Debian sorts a tilde before the release.
    Version: manifest.version.replace('-', '~'),
    Architecture: architecture,
    'Installed-Size': Number.parseInt(run(tree, 'du', '-sk', '--apparent-size'), 10),
  };
  edit(
    at('DEBIAN/control'),
    (text) =>
      text +
      Object.entries(fields)
        .map((field) => `${field.join(': ')}\n`)
        .join(''),
  );
  setModes(tree);
  // It can hold credentials. systemd reads it as root.
  run(tree, 'chmod', '600', 'etc/torchring/environment');
  const file = `torchring_${manifest.version}_${architecture}.deb`;
  // Debian 11 cannot read zstd, which is Ubuntu's default.
  run(out, 'dpkg-deb', '--root-owner-group', '-Zxz', '-z3', '--build', tree, file);
  return file;
}

function edit(path, change) {
  writeFileSync(path, change(readFileSync(path, 'utf8')));
}

try {
  rmSync(out, { recursive: true, force: true });
  print('Bundling the server');
  await assemble(join(work, name));
  // Node.js' debug symbols are an eighth of the archive. Addons and native stack traces use the dynamic symbols, which stay.
  run(join(work, name), 'strip', 'bin/node');
  print('Compressing');
  const files = [buildArchive(), buildDeb()];
  writeFileSync(join(out, 'SHA256SUMS'), run(out, 'sha256sum', ...files));
  for (const file of files)
    print(`dist/packages/${file}: ${Math.round(statSync(join(out, file)).size / 1e6)} MB`);
} catch (error) {
  const reason =
    error.code === 'ENOENT' && error.spawnargs ? `${error.path} is not installed` : error.message;
  process.stderr.write(`torchring: failed to build the packages: ${reason}\n`);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
