/**
 * `npm run peers`: unpacks Prometheus, Alertmanager, the exporters, VictoriaMetrics and etcd from Debian's packages into
 * .cache/peers, where tests and benchmarks find them. It needs apt-get, dpkg-deb and debian-archive-keyring, and leaves the
 * machine's own package lists alone. Remove the directory to get newer versions.
 */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { unpackedPeers } from '../../../src/lib/base/testing/peer.ts';

const mirror = process.env['TORCHRING_DEBIAN_MIRROR'] ?? 'http://deb.debian.org/debian';
const keyring = '/usr/share/keyrings/debian-archive-keyring.gpg';
/** Debian puts "prometheus-" before their names. */
const prefixed = ['alertmanager', 'pushgateway', 'node-exporter', 'blackbox-exporter', 'mysqld-exporter'];
const packages = [
  'prometheus',
  'promtool',
  'victoria-metrics',
  'etcd-server',
  ...prefixed.map((name) => `prometheus-${name}`),
];
/** Debian's Alertmanager does not start without this directory. */
const templates = '/usr/share/prometheus/alertmanager';
const deadlineMs = 15 * 60_000;

function download(work: string): string[] {
  for (const folder of ['lists/partial', 'cache/archives/partial', 'none'])
    mkdirSync(join(work, folder), { recursive: true });
  writeFileSync(join(work, 'sources.list'), `deb [signed-by=${keyring}] ${mirror} sid main\n`);
  const settings = Object.entries({
    'Dir::Etc::SourceList': join(work, 'sources.list'),
    'Dir::Etc::SourceParts': join(work, 'none'),
    'Dir::State::Lists': join(work, 'lists'),
    'Dir::Cache': join(work, 'cache'),
    'Debug::NoLocking': '1',
    'APT::Sandbox::User': 'root',
  }).map(([name, value]) => `-o${name}=${value}`);
  for (const words of [['update'], ['download', ...packages]]) {
    execFileSync('apt-get', ['-q', ...settings, ...words], {
      cwd: work,
      stdio: 'inherit',
      timeout: deadlineMs,
    });
  }
  return globSync('*.deb', { cwd: work }).map((name) => join(work, name));
}

/** The directory appears only when it is complete. */
function unpack(): void {
  const work = `${unpackedPeers}.partial`;
  const tree = join(work, 'tree');
  rmSync(work, { recursive: true, force: true });
  for (const archive of download(work)) execFileSync('dpkg-deb', ['--extract', archive, tree]);
  for (const name of prefixed)
    symlinkSync(`prometheus-${name}`, join(tree, 'usr/bin', name.replace('-', '_')));
  renameSync(tree, unpackedPeers);
  rmSync(work, { recursive: true });
}

function fail(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

if (!existsSync(unpackedPeers)) {
  if (!existsSync(keyring)) {
    fail(
      'npm run peers needs Debian or Ubuntu with the package debian-archive-keyring. Elsewhere, set TORCHRING_PEERS_DIR to a directory with the binaries.',
    );
  }
  unpack();
}
if (!existsSync(templates)) {
  const source = join(unpackedPeers, templates);
  if (process.getuid?.() !== 0) {
    fail(
      `Alertmanager needs its templates in ${templates}. Run:\n  sudo mkdir -p ${dirname(templates)} && sudo cp -r ${source} ${templates}`,
    );
  }
  cpSync(source, templates, { recursive: true });
}
process.stdout.write(`The real programs are in ${join(unpackedPeers, 'usr/bin')}\n`);
