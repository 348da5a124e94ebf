/** `torchring rules list`, `get` and `delete`, and the warning of `backup` about the bucket, on a real node. */
import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCli } from '../../../src/cli/cli.ts';
import { ApiClient, type NodeRequest } from '../../../src/cli/client/api_client.ts';
import { TestNodes } from '../../harness/nodes.ts';

const object = `apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: shop, namespace: prod}
spec:
  groups:
    - name: a/b
      interval: 1m
      labels: {team: "no"}
      rules:
        - {record: "job:up", expr: "sum by (job) (\\n  up\\n)"}
        - {alert: Down, expr: up == 0, for: 5m}
        - {alert: Down, expr: up == 0, for: 1h}
    - name: other
      rules: [{alert: Other, expr: up == 2}]
`;

test('loaded rules are listed, printed and deleted', async (context) => {
  const nodes = new TestNodes(context);
  const bucket = join(nodes.directory, 'bucket');
  mkdirSync(bucket);
  const flags = ['--web.enable-rules-api', '--web.enable-admin-api', `--storage.bucket.url=${bucket}`];
  const node = await nodes.start({ name: 'n', flags });
  await node.ready();
  const run = async (code: number, ...words: string[]): Promise<string> => {
    const printed: string[] = [];
    const out = (text: string): void => void printed.push(text);
    const exitCode = await runCli([...words, `--url=127.0.0.1:2,${node.url}`], { out, error: out });
    assert.equal(exitCode, code, printed.join(''));
    return printed.join('');
  };
  const group = ['prod/shop', 'a/b'];
  await run(0, 'rules', 'load', nodes.file('object.yml', object));
  assert.match(await run(0, 'rules', 'list'), /^prod\/shop +a\/b +3 +alert +Down$/m);

  const stored = await run(0, 'rules', 'list', '--json');
  const whole = await run(0, 'rules', 'get', 'prod/shop');
  const one = await run(0, 'rules', 'get', ...group);
  assert.match(await run(0, 'rules', 'delete', ...group), /^Deleted group "a\/b" .* 3 rules/);
  assert.match(await run(1, 'rules', 'get', ...group), /group does not exist/);
  for (const text of [one, whole]) {
    await run(0, 'rules', 'load', nodes.file('printed.yml', text));
    assert.equal(await run(0, 'rules', 'list', '--json'), stored);
  }

  assert.match(await run(1, 'rules', 'delete', ...group, 'Down'), /positions 2, 3; choose one/);
  assert.match(
    await run(1, 'rules', 'delete', ...group, 'Down', '--position=1'),
    /no rule "Down" at position 1/,
  );
  assert.match(await run(1, 'rules', 'delete', ...group, ''), /no rule ""/);
  await run(2, 'rules', 'delete', ...group, '--position=1');
  for (const name of ['', '.']) assert.match(await run(1, 'rules', 'delete', 'prod/shop', name), /as a name/);
  // Somebody else adds a rule after the command has read the group.
  const { exchange } = ApiClient.prototype;
  const added = nodes.file('added.yml', object.replace('up == 2}', 'up == 2}, {alert: New, expr: up == 3}'));
  const spy = context.mock.method(
    ApiClient.prototype,
    'exchange',
    async function (this: ApiClient, request: NodeRequest) {
      spy.mock.restore();
      const response = await exchange.call(this, request);
      await run(0, 'rules', 'load', added);
      return response;
    },
  );
  assert.match(await run(1, 'rules', 'delete', 'prod/shop', 'other', 'Other'), /HTTP 412/);
  await run(0, 'rules', 'delete', 'prod/shop', 'other', 'New');
  await run(0, 'rules', 'delete', ...group, 'Down', '--position=2');
  assert.match(await run(0, 'rules', 'delete', 'prod/shop', 'other', 'Other'), /^Deleted group "other"/);
  const [expected] = JSON.parse(stored)['prod/shop'];
  expected.rules.splice(1, 1);
  assert.deepEqual(JSON.parse(await run(0, 'rules', 'list', '--json')), { 'prod/shop': [expected] });

  symlinkSync(bucket, join(nodes.directory, 'link'));
  const backup = (path: string): Promise<string> => run(0, 'backup', join(nodes.directory, path));
  assert.match(await backup('link/new'), /Warning: .* --storage\.bucket\.url/);
  assert.doesNotMatch(await backup('bucket2'), /Warning/);
});
