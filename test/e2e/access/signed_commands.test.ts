/** With the cluster secret or the data directory, the commands need no flag on the node. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { until } from '../../../src/lib/base/testing/until.ts';
import { bodyDigest, signatureHeader, signRequest } from '../../../src/lib/http/index.ts';
import { encodeMessage } from '../../../src/storage/transfer/protocol.ts';
import { query } from '../../harness/api.ts';
import { currentProgram } from '../../harness/node.ts';
import { TestNodes, testDirectory } from '../../harness/nodes.ts';

const run = (words: readonly string[], variables = {}): Promise<string> =>
  new Promise((resolve) =>
    execFile(
      process.execPath,
      [currentProgram, ...words],
      { env: { ...process.env, ...variables } },
      (error, out, err) => resolve(`${error?.code ?? 0} ${out}${err}`),
    ),
  );

/** The words of the timer's command, as systemd expands them. */
function timerCommand(variables: Record<string, string>): string[] {
  const unit = readFileSync(
    new URL('../../../deploy/systemd/torchring-backup.service', import.meta.url),
    'utf8',
  );
  const defaults = parseEnv(
    unit
      .match(/(?<=^Environment=).*/gm)
      ?.join(' ')
      .replaceAll(' ', '\n') ?? '',
  );
  const line = /^ExecStart=\/usr\/bin\/env torchring (.*)/m.exec(unit)?.[1] ?? '';
  const all = { ...defaults, ...variables };
  return line
    .replace(/\$\{?(\w+)\}?/g, (_, name) => all[name] ?? assert.fail(name))
    .trim()
    .split(' ');
}

test('a single node without flags is filled, backed up by the timer and reloaded from its own machine', async (context) => {
  const nodes = new TestNodes(context);
  const node = await nodes.start({ name: 'single', flags: [] });
  await node.ready();
  const [url, location] = [`--url=${node.url}`, join(testDirectory(context), 'backups')];
  const samples = nodes.file('old.txt', `old 7 ${Math.floor(Date.now() / 1000) - 60}\n# EOF\n`);
  assert.match(await run(['import', 'openmetrics', samples, url]), /^0 /);
  assert.equal((await query(node.url, 'old')).data.result[0]?.value[1], '7');
  const lastBackup = async () =>
    Number(
      /^torchring_backup_last_success_timestamp_seconds (.*)/m.exec(
        await (await node.get('/metrics')).text(),
      )?.[1],
    );
  assert.equal(await lastBackup(), 0);
  const beganMs = Date.now();
  const made = await run(timerCommand({ BACKUP_LOCATION: location, BACKUP_URL: node.url }));
  assert.match(made, /^0 Created backup .*1 sample/);
  assert.ok((await lastBackup()) * 1000 >= beganMs, made);
  assert.match(await run(['cluster', 'reload', url]), /^0 single +reloaded/);
  assert.match(await run(['backup', 'forget-schedule', url]), /^0 The cluster expects no further backups/);
});

test('a signature replaces the flag and the login for its own body only', async (context) => {
  const nodes = new TestNodes(context);
  const secret = `--cluster.secret-file=${nodes.file('secret', 'sesame\n')}`;
  const access = `--web.access.file=${nodes.file('access.yml', 'anonymous: admin')}`;
  const node = await nodes.start({ name: 'a', flags: [secret, access] });
  await node.ready();
  const [info, state] = [encodeMessage({ type: 'info' }), encodeMessage({ type: 'state' })];
  const transfer = '/api/v1/admin/transfer';
  const post = async (path: string, body: Uint8Array, key?: string, type = 'application/octet-stream') => {
    const signature = key && { [signatureHeader]: signRequest([key], path, Date.now()) };
    const init = {
      method: 'POST',
      body: new Uint8Array(body),
      headers: { 'content-type': type, ...signature },
    };
    const response = await fetch(node.url + path, init);
    return `${response.status} ${await response.text()}`;
  };
  const signedPath = `${transfer}?body_sha256=${bodyDigest(info)}`;
  for (const path of [signedPath, '/api/v1/cluster/reload', '/api/v1/admin/bucket/recall'])
    assert.match(await post(path, info), /^403 .*--cluster\.secret-file.*--web\.enable-/, path);
  assert.match(await post(signedPath, info, 'sesame'), /^200 /);
  assert.match(await post(signedPath, info, 'wrong'), /^403 .*signed with neither/);
  assert.match(await post(signedPath, state, 'sesame'), /^403 .*not for this body/);
  assert.match(await post(transfer, info, 'sesame'), /^403 .*not for this body/);
  assert.match(await post(signedPath, info, 'sesame', 'application/x-www-form-urlencoded'), /^400 a signed/);
  const deletion = '/api/v1/admin/tsdb/delete_series?match[]=up';
  assert.match(await post(deletion, info, 'sesame'), /^500 .*admin APIs disabled/);

  const backup = ['backup', join(testDirectory(context), 'backups'), `--url=${node.url}`];
  const wrong = `--cluster.secret-file=${nodes.file('wrong', 'wrong')}`;
  assert.match(await run([...backup, wrong]), /^1 .*signed with neither/);
  assert.match(await run([...backup, secret]), /^0 Created backup/);
  assert.match(await run(['cluster', 'reload', `--url=${node.url}`, secret]), /^0 /);
  await until('the audit log names the key', () =>
    node.logLines().some((line) => /Audit.*cluster secret/.test(line)),
  );
});
