import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { testDirectory } from '../../harness/nodes.ts';

const root = join(import.meta.dirname, '../../..');

test('the .deb refuses an upgrade after which the node would not start', (context) => {
  const system = testDirectory(context);
  mkdirSync(join(system, 'etc/torchring'), { recursive: true });
  const shipped = readFileSync(join(root, 'deploy/systemd/environment'), 'utf8');
  const run = (action: string, lines: string) => {
    writeFileSync(join(system, 'etc/torchring/environment'), shipped + lines);
    const env = { ...process.env, DPKG_ROOT: system };
    return spawnSync(join(root, 'build/debian/preinst'), [action], { env, encoding: 'utf8' });
  };
  const seeds = 'TORCHRING_CLUSTER_JOIN="a,b"\n';
  for (const lines of [
    seeds,
    'TORCHRING_CLUSTER_EXPECT=3\n',
    `${seeds}TORCHRING_CLUSTER_SECRET_FILE=""\n`,
    `${seeds}TORCHRING_CLUSTER_INSECURE=false\n`,
  ]) {
    const { status, stderr } = run('upgrade', lines);
    assert.equal(status, 1, lines);
    assert.match(stderr, /Add TORCHRING_CLUSTER_INSECURE=true/);
  }
  for (const setting of [
    'SECRET=s',
    'SECRET_FILE=/s',
    'TLS_CERT_FILE=/c',
    'INSECURE=true',
    'LISTEN_ADDRESS=127.0.0.1:7946',
  ])
    assert.equal(run('upgrade', `${seeds}TORCHRING_CLUSTER_${setting}\n`).status, 0, setting);
  assert.equal(run('upgrade', 'TORCHRING_CLUSTER_EXPECT=1\n').status, 0);
  assert.equal(run('install', seeds).status, 0);
});
