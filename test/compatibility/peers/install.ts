/**
 * `npm run peers`: unpacks Prometheus, Alertmanager, the exporters, VictoriaMetrics and etcd from Debian's packages into
 * .cache/peers, where tests and benchmarks find them. Remove the directory to get newer versions.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { unpackedPeers } from '../../../src/lib/base/testing/peer.ts';

const unpackDebian = join(import.meta.dirname, '../../../.ci/unpack-debian');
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

/** The directory appears only when it is complete. */
function unpack(): void {
  const tree = `${unpackedPeers}.partial`;
  rmSync(tree, { recursive: true, force: true });
  const { status } = spawnSync(unpackDebian, [tree, 'sid', ...packages], {
    stdio: 'inherit',
    timeout: deadlineMs,
  });
  if (status !== 0)
    fail(
      'Failed to unpack the real programs. You can set TORCHRING_PEERS_DIR to a directory with the binaries instead.',
    );
  for (const name of prefixed)
    symlinkSync(`prometheus-${name}`, join(tree, 'usr/bin', name.replace('-', '_')));
  renameSync(tree, unpackedPeers);
}

function fail(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

if (!existsSync(unpackedPeers)) unpack();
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
