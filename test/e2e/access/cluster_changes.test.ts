import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ClusterApi } from '../../../docker/drainer/cluster_api.ts';
import { signatureHeader, signRequest } from '../../../src/lib/http/index.ts';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

const maintenance = '/api/v1/cluster/maintenance?id=a&for=1h';

function command(node: TestNode, words: readonly string[], variables = {}): Promise<string> {
  const all = [currentProgram, 'cluster', ...words, `--url=${node.url}`];
  return new Promise((resolve) =>
    execFile(process.execPath, all, { env: { ...process.env, ...variables } }, (error, out, err) =>
      resolve(`${error?.code ?? 0} ${out}${err}`),
    ),
  );
}

async function post(node: TestNode, path: string, init: RequestInit = {}): Promise<string> {
  const response = await fetch(node.url + path, { method: 'POST', ...init });
  return `${response.status} ${await response.text()}`;
}

test('changing the cluster needs a credential', async (context) => {
  const nodes = new TestNodes(context);
  const secretFile = nodes.file('secret', 'sesame\n');
  const start = async (...flags: string[]): Promise<TestNode> => {
    await nodes.all.at(-1)?.kill();
    const started = await nodes.start({
      name: 'a',
      flags: [`--cluster.secret-file=${secretFile}`, ...flags],
    });
    await started.ready();
    await started.waitFor('it leads', async () => (await started.view()).leader !== null);
    return started;
  };
  let node = await start();
  const maintain = ['maintenance', 'a', '--for=1h'];

  await context.test('anonymous requests are refused, also from loopback', async () => {
    const routes =
      'drain undrain forget transfer split recover maintenance verify take-over gaps/accept gaps/filled';
    for (const route of routes.split(' '))
      assert.match(await post(node, `/api/v1/cluster/${route}?id=a`), /^403 .*--cluster\.secret-file/, route);
    assert.match(await post(node, '/api/v1/cluster/drain?id=a', { method: 'PUT' }), /^403 /);
    assert.equal((await node.view()).members[0]?.status, 'active');
  });

  await context.test('a signature authorizes one request, once, for a minute', async () => {
    const signed = (nowMs = Date.now(), key = 'sesame') => ({
      [signatureHeader]: signRequest([key], maintenance, nowMs),
    });
    const headers = signed();
    for (const other of [`${maintenance}0m`, '/api/v1/cluster/drain?id=a&for=1h'])
      assert.match(await post(node, other, { headers }), /^403 .*signed with neither/);
    assert.match(
      await post(node, maintenance, { headers, body: new URLSearchParams({ id: 'b' }) }),
      /^400 a signed/,
    );
    assert.equal(await post(node, maintenance, { headers }), '204 ');
    assert.match(await post(node, maintenance, { headers }), /^403 .*already been used/);
    for (const offMs of [-600_000, 600_000])
      assert.match(await post(node, maintenance, { headers: signed(Date.now() + offMs) }), /^403 .*clock/);
    assert.match(await post(node, maintenance, { headers: signed(Date.now(), '') }), /^403 /);
    assert.match(await post(node, maintenance, { headers: { [signatureHeader]: 'x' } }), /^403 /);
  });

  await context.test('a command signs with the data directory, or else with the secret', async () => {
    assert.match(await command(node, maintain), /^0 a is under maintenance/);
    assert.match(await command(node, ['gaps', '--accept', 'x y']), /^1 .*there is no gap x y/);
    const keyFile = join(node.data, 'admin.key');
    assert.equal(statSync(keyFile).mode & 0o077, 0);
    rmSync(keyFile);
    assert.match(await command(node, maintain), /^1 .*needs a credential.*admits every client\n$/);
    assert.match(await command(node, [...maintain, `--cluster.secret-file=${secretFile}`]), /^0 /);
    assert.match(await command(node, maintain, { TORCHRING_CLUSTER_SECRET: 'sesame' }), /^0 /);
    assert.match(
      await command(node, maintain, { TORCHRING_CLUSTER_SECRET: 'wrong' }),
      /^1 .*signed with neither/,
    );
  });

  await context.test("Compose's drainer signs with the secret", async () => {
    await new ClusterApi(node.url, () => 'sesame').change('undrain', 'a');
    await assert.rejects(new ClusterApi(node.url, () => 'wrong').change('undrain', 'a'), /403/);
  });

  await context.test('the admin API admits every client, unless there is an access file', async () => {
    node = await start('--web.enable-admin-api');
    assert.equal(await post(node, maintenance), '204 ');
    node = await start(
      '--web.enable-admin-api',
      `--web.access.file=${nodes.file('access.yml', 'anonymous: viewer')}`,
    );
    assert.match(await post(node, maintenance), /^401 /);
    assert.match(await command(node, ['recover']), /^1 .*nothing to recover/);
    assert.ok(node.logLines().some((line) => /Audit/.test(line) && /data directory/.test(line)));
  });

  await context.test('an anonymous admin has no credential', async () => {
    node = await start(`--web.access.file=${nodes.file('access.yml', 'anonymous: admin')}`);
    assert.match(await post(node, maintenance), /^403 .*needs a credential/);
  });
});
