/** `torchring local`, with which a newcomer begins: its nodes are up, and gone when it ends, however it ends. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { bindProblem } from '../../../src/cli/commands/local/ports.ts';
import { freePortRange } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { rawHttp } from '../../../src/server/api/testing/raw_http.ts';
import { Child } from '../../harness/child.ts';

const program = fileURLToPath(new URL('../../../bin/torchring', import.meta.url));
const basePort = await freePortRange();
const folder = mkdtempSync(join(tmpdir(), 'torchring-local-'));
after(() => rmSync(folder, { recursive: true }));

const isRunning = (pid: number): boolean => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

async function assertDemonstration(): Promise<void> {
  const expected = {
    '': /data-home="\/d\/torchring-machine"|not built/,
    'api/v1/rules': /HostDown/,
    'alertmanager/api/v2/alerts': /This alert is a demonstration/,
    'alertmanager/api/v2/silences': /"createdBy":"torchring local"/,
    'api/v1/alerts/teams': /cluster:all/,
  };
  for (const [path, pattern] of Object.entries(expected)) {
    await until(`/${path} matches ${pattern}`, async () => {
      const response = await fetch(`http://127.0.0.1:${basePort}/${path}`);
      return pattern.test(await response.text()) || undefined;
    });
  }
}

for (const signal of ['SIGTERM', 'SIGKILL']) {
  test(`the nodes of a local cluster end with it after ${signal}`, async () => {
    const data = join(folder, signal);
    const words = [
      program,
      'local',
      '--nodes=2',
      `--base-port=${basePort}`,
      `--data=${data}`,
      '--',
      '--workers=1',
    ];
    const local = new Child(signal, words, join(folder, `${signal}.log`));
    local.start();
    try {
      const pids = await until('two nodes', async () => {
        const found = [...local.logTail().matchAll(/ pid (\d+)/g)].map(([, pid]) => Number(pid));
        return found.length === 2 ? found : undefined;
      });
      assert.ok(pids.every(isRunning));
      await until('metrics of this machine', async () => {
        const response = await fetch(
          `http://127.0.0.1:${basePort}/api/v1/query?query=node_cpu_seconds_total`,
        );
        return (await response.text()).includes('"job":"node"') || undefined;
      });
      for (const port of [basePort, basePort + 3, basePort + 100]) {
        const statusFor = async (Host: string) =>
          (await rawHttp(port, { path: '/-/healthy', headers: { Host } })).status;
        await until(
          'the node listens',
          async () => (await statusFor(`localhost:${port}`)) === 200 || undefined,
        );
        assert.equal(await statusFor(`foreign.test:${port}`), 403);
      }
      if (signal === 'SIGTERM') await assertDemonstration();
      if (signal === 'SIGTERM') assert.equal(await local.stop(), 0);
      else await local.kill();
      await until('no node', async () => (pids.some(isRunning) ? undefined : true));
      await until('no exporter', async () => ((await bindProblem([basePort + 8])) ? undefined : true));
    } catch (error) {
      process.stderr.write(`${local.logTail()}\n`);
      throw error;
    } finally {
      await local.kill();
    }
  });
}

test('a local cluster with an access file is reported as up', async (context) => {
  const access = join(folder, 'access.yml');
  writeFileSync(access, 'users: [{name: pat, role: admin}]');
  const words = [program, 'local', '--nodes=1', `--base-port=${basePort}`, `--data=${folder}/secured`];
  const local = new Child(
    'local',
    [...words, '--', '--workers=1', `--web.access.file=${access}`],
    join(folder, 'secured.log'),
  );
  local.start();
  context.after(() => local.stop());
  await until('the outcome', () => /Ctrl-C|torchring: |not ready|could not/.test(local.logTail()));
  assert.match(local.logLines().join('\n'), /Torchring is up.*with a token or password/s);
  assert.doesNotMatch(local.logTail(), /torchring: /);
});
