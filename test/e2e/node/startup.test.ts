/** What a supervisor does to a node: an early SIGHUP, a second start, and the image's health check. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import { Child } from '../../harness/child.ts';
import { startNode, TestNodes, testDirectory } from '../../harness/nodes.ts';

const root = join(import.meta.dirname, '../../..');

const hangUpWhileLoading = `process.getBuiltinModule('node:module').registerHooks({
  resolve(specifier, context, next) {
    if (specifier.endsWith('/checkout.mjs')) {
      console.log('sending SIGHUP');
      process.kill(process.pid, 'SIGHUP');
    }
    return next(specifier, context);
  },
});`;

test("a node survives SIGHUP while it loads, and passes the image's health check with mutual TLS", async (context) => {
  const directory = testDirectory(context);
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const [port] = await freePorts(1);
  const [, command = ''] =
    /HEALTHCHECK.*\n\s*CMD (.*)/.exec(readFileSync(join(root, 'Dockerfile'), 'utf8')) ?? [];
  assert.match(command, /127\.0\.0\.1:9090/);
  const check = () =>
    spawnSync(process.execPath, JSON.parse(command.replace('9090', `${port}`)).slice(1)).status;
  assert.equal(check(), 1);

  const tls_server_config = { ...firstIdentity, client_auth_type: 'RequireAnyClientCert' };
  const words = [
    `--require=${file('hang_up.cjs', hangUpWhileLoading)}`,
    join(root, 'bin/torchring'),
    `--config.file=${file('prometheus.yml', '')}`,
    `--web.config.file=${file('web.yml', JSON.stringify({ tls_server_config }))}`,
    `--web.listen-address=127.0.0.1:${port}`,
    '--cluster.listen-address=127.0.0.1:0',
    `--storage.tsdb.path=${directory}/data`,
    '--workers=1',
  ];
  const node = new Child('node', words, join(directory, 'node.log'));
  node.start();
  try {
    await until(
      'the start',
      async () => node.exit !== null || (await fetch(`http://127.0.0.1:${port}`).catch(() => false)),
    );
    assert.equal(node.exit, null, node.logTail());
    assert.ok(node.logLines().includes('sending SIGHUP'));
    assert.equal(check(), 0);
  } finally {
    await node.kill();
  }
});

test('a second start on the directory of a running node exits with 2, and names the directory', async (context) => {
  const first = await startNode(context);
  const flags = [`--storage.tsdb.path=${first.data}`];
  const second = await new TestNodes(context).start({ name: 'second', flags, omit: ['node.id'] });
  assert.equal(await until('the second node exits', () => second.exit ?? undefined), 2);
  assert.ok(second.logLines().at(-1)?.includes(first.data), second.logTail());
  assert.deepEqual((await first.view()).verdict.problems, []);
});

test('a node that has the shard table is not ready until it has applied its configuration', async (context) => {
  const nodes = new TestNodes(context);
  // Opening a pipe for writing waits for a reader.
  const queryLog = join(nodes.directory, 'queries');
  assert.equal(spawnSync('mkfifo', [queryLog]).status, 0);
  nodes.file('prometheus.yml', `global: {query_log_file: ${queryLog}}`);
  const node = await nodes.start({ name: 'node', flags: [] });
  await node.waitFor('the shard table', async () => (await node.view()).version > 0);
  assert.equal((await node.get('/-/ready')).status, 503);

  await using _reader = await open(queryLog);
  await node.ready();
  assert.equal((await node.get('/api/v1/query?query=up')).status, 200);
});
