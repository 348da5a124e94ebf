/** Builds the .deb, and runs it under systemd on a minimal Debian, in a systemd-nspawn container without a network. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { errorText } from '../../../src/lib/base/index.ts';
import { endProcess } from '../../../src/lib/base/testing/peer.ts';
import { until } from '../../../src/lib/base/testing/until.ts';

const root = join(import.meta.dirname, '../../..');
const mirror = process.env['TORCHRING_DEBIAN_MIRROR'] ?? 'http://deb.debian.org/debian';

async function run(command: string, ...words: string[]): Promise<string> {
  return (await promisify(execFile)(command, words, { cwd: root, timeout: 900_000 })).stdout.trim();
}

type Shell = (script: string) => Promise<string>;

/** Undefined, and the test is skipped, where no container can start. */
async function boot(context: TestContext): Promise<Shell | undefined> {
  const tree = mkdtempSync(join(tmpdir(), 'torchring-systemd-'));
  let stop = async (): Promise<void> => undefined;
  context.after(() => stop().then(() => rmSync(tree, { recursive: true })));
  const options = [
    `--directory=${tree}`,
    '--quiet',
    '--register=no',
    '--keep-unit',
    '--private-network',
    '--link-journal=no',
  ];
  try {
    await run('systemd-nspawn', '--version');
    await run('chmod', '755', tree);
    // In its own mount namespace, so that a failure leaves nothing mounted in the tree.
    await run(
      'unshare',
      '--mount',
      'debootstrap',
      '--variant=minbase',
      '--include=systemd',
      'bookworm',
      tree,
      mirror,
    );
    await run('systemd-nspawn', ...options, 'true');
  } catch (error) {
    if (process.env['TORCHRING_REQUIRE_CONTAINERS']) throw error;
    return void context.skip(`systemd-nspawn cannot start here: ${errorText(error)}`);
  }
  await run('npm', 'run', 'dist');
  const words = [...options, `--bind-ro=${root}/dist/packages:/packages`, '--boot'];
  const container = spawn('systemd-nspawn', words, { stdio: ['ignore', 'ignore', 'inherit'] });
  stop = () => endProcess(container, 'SIGTERM');
  const init = await until('systemd', () => run('pgrep', '--exact', `--parent=${container.pid}`, 'systemd'));
  const enter = ['--all', `--target=${init}`, '/usr/bin/env', '-i', 'PATH=/usr/sbin:/usr/bin'];
  const sh: Shell = (script) => run('nsenter', ...enter, 'bash', '-ec', script);
  await until('the boot', () => sh('systemctl is-active multi-user.target'));
  return sh;
}

test('the service survives reloads, a crash and an upgrade, is backed up, and stops when it is removed', async (context) => {
  const sh = await boot(context);
  if (sh === undefined) return;
  const property = (name: string): Promise<string> => sh(`systemctl show --value -p ${name} torchring`);
  const serves = async (path: string, text: string): Promise<void> => {
    const get = `exec 3<>/dev/tcp/127.0.0.1/9090; printf 'GET ${path} HTTP/1.0\\r\\n\\r\\n' >&3; timeout 10 cat <&3`;
    try {
      await until(`${text} at ${path}`, async () => {
        const response = await sh(get);
        if (!response.includes(text)) throw new Error(response);
        return true;
      });
    } catch (cause) {
      throw new Error(await sh('journalctl -n 40 -u torchring'), { cause });
    }
  };

  // debootstrap leaves this file to the installer.
  await sh('echo 127.0.0.1 localhost >>/etc/hosts');
  await sh('test ! -e /bin/kill; dpkg -i /packages/*.deb');
  assert.equal(await property('ActiveState'), 'inactive');
  await sh('systemctl enable --now torchring');
  await serves('/api/v1/query?query=up', ',"1"]');
  const earlier = `/api/v1/query?query=up&time=${Date.now() / 1000}`;

  const first = await property('MainPID');
  await sh('sed -i s/15s/17s/ /etc/torchring/prometheus.yml; systemctl reload torchring');
  await serves('/api/v1/status/config', '17s');
  assert.equal(await property('MainPID'), first);

  for (const script of [
    'systemctl restart torchring; systemctl reload torchring',
    'systemctl kill --signal=KILL torchring',
    'dpkg -i /packages/*.deb',
  ]) {
    const before = await property('MainPID');
    await sh(script);
    await until(
      `a new process after ${script}`,
      async () => !['0', before].includes(await property('MainPID')),
    );
    await serves(earlier, ',"1"]');
  }

  await sh('systemctl enable --now torchring-backup.timer; systemctl is-active torchring-backup.timer');
  await sh('systemctl start torchring-backup || { journalctl -n 20 -u torchring-backup >&2; false; }');
  await serves('/metrics', '\ntorchring_backup_last_success_timestamp_seconds 1');

  await sh('dpkg -r torchring; test -s /var/lib/torchring/node.json');
  assert.equal(await property('ActiveState'), 'inactive');
});
