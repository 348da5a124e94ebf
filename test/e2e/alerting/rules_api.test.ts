/** The task of docs/use/rules.md on real nodes: preview, load, backfill, and restore from a backup. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import type { RuleGroupView } from '../../../src/alerts/rules/index.ts';
import { runCli } from '../../../src/cli/cli.ts';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';
import { send } from '../access/requests.ts';
import { accessFile, as, tokenOf } from '../access/secured_cluster.ts';

const rules = `groups:
  - name: checkout
    interval: 1m
    rules:
      - record: job:checkout_errors:rate5m
        expr: sum by (job) (rate(checkout_errors_total[5m]))
      - alert: CheckoutErrors
        expr: job:checkout_errors:rate5m > 1
        for: 10m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.job }} has {{ $value | humanize }} errors a second'
`;
const users = {
  root: 'role: admin',
  shop: `role: editor, selectors: ['{team="shop"}']`,
  bank: `role: editor, selectors: ['{team="bank"}']`,
};
const alertmanager = `{route: {receiver: shop-oncall}, receivers: [{name: shop-oncall, webhook_configs: [{url: 'http://127.0.0.1:1/'}]}]}`;

/** Two days with two incidents and a short spike. */
async function writeHistory(node: TestNode): Promise<void> {
  const builder = new WriteBatchBuilder();
  const labels = Labels.fromRecord({ __name__: 'checkout_errors_total', job: 'cart', team: 'shop' });
  const startMs = Date.now() - 2_880 * 60_000;
  for (let minute = 0, errors = 0; minute < 2_880; minute++) {
    if ([10, 40].includes(Math.floor(minute / 40)) || Math.floor(minute / 3) === 700) errors += 180;
    builder.add(labels, startMs + minute * 60_000, errors);
  }
  const body = encodeRemoteWrite(builder.finish());
  assert.equal((await send(node, '/api/v1/write', as('root'), { method: 'POST', body })).status, 204);
}

async function checkCancellation(node: TestNode): Promise<void> {
  const slow = Array.from({ length: 50 }, () => ({ alert: 'A', expr: 'up @ end()' }));
  const body = new URLSearchParams({
    rules: JSON.stringify({ groups: [{ name: 'g', interval: '5s', rules: slow }] }),
  });
  const abort = new AbortController();
  const request = fetch(`${node.url}/api/v1/rules/preview`, {
    method: 'POST',
    headers: as('shop'),
    body,
    signal: abort.signal,
  });
  const isListed = async (): Promise<boolean> =>
    (await send(node, '/api/v1/status/usage', as('root'))).text.includes('preview of');
  await node.waitFor('the preview runs', isListed);
  abort.abort();
  await assert.rejects(request);
  await node.waitFor('the preview has stopped', async () => !(await isListed()));
}

test('a team previews and loads a rule file, and an admin backfills and restores it', async (context) => {
  const nodes = new TestNodes(context);
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const flags = [
    `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
    `--alertmanager.config.file=${nodes.file('am.yml', alertmanager)}`,
    '--web.enable-admin-api',
    '--cluster.shards=8',
  ];
  const start = (at: number): Promise<TestNode> =>
    nodes.start({
      name: `n${at}`,
      flags: [...flags, ...memberFlags(addresses, at), `--web.enable-rules-api=${at === 0}`],
      headers: as('root'),
    });
  const [node, withoutFlag] = await Promise.all([start(0), start(1)]);
  await node.replicated(2);
  await writeHistory(node);
  const run = async (user: string, ...words: string[]): Promise<string> => {
    const credentials = nodes.file(`${user}-http.yml`, `authorization: {credentials: ${tokenOf(user)}}`);
    const printed: string[] = [];
    const out = (text: string): void => void printed.push(text);
    const code = await runCli([...words, `--url=${node.url}`, `--http.config.file=${credentials}`], {
      out,
      error: out,
    });
    return `${code} ${printed.join('')}`;
  };
  const listed = async (user: string): Promise<string> => {
    const groups: RuleGroupView[] = JSON.parse((await send(withoutFlag, '/api/v1/rules', as(user))).text).data
      .groups;
    return groups.map(({ source, file, name, selectors }) => `${source} ${file} ${name} ${selectors}`).join();
  };
  const isRunning = async (): Promise<boolean> =>
    (await listed('shop')) === 'api shop checkout {team="shop"}';
  const file = nodes.file('shop.yml', rules);

  assert.match(
    await run('shop', 'rules', 'preview', file, '--since=7d', '--max-notifications=2'),
    /^0 .*fired 2 times.*cart has 3 errors.*shop-oncall would have got 2 /s,
  );
  assert.match(await run('shop', 'rules', 'preview', file, '--max-notifications=1'), /^3 /);
  assert.match(await run('bank', 'rules', 'preview', file), /^0 .*never fired/s);
  assert.match(
    await run('shop', 'rules', 'preview', nodes.file('bad.yml', rules.replace('> 1', '>'))),
    /^1 .*bad.yml:8: /s,
  );
  await checkCancellation(node);
  assert.match(await run('shop', 'alertmanager', 'get'), /^1 .*403.*--alertmanager.teams.enable/);

  assert.match(await run('shop', 'rules', 'load', file), /^0 Saved group "checkout" in namespace "shop"/);
  await node.waitFor('the group runs', isRunning);
  assert.equal(await listed('bank'), '');
  assert.match(
    (await send(node, '/prometheus/api/v1/status/buildinfo', as('shop'))).text,
    /"ruler_config_api":"true"/,
  );

  assert.match(
    await run('root', 'rules', 'backfill', nodes.file('copy.yml', rules), '--since=1d'),
    /^1 .*--namespace=shop/s,
  );
  const range = ['--since=30d', `--until=${Math.floor(Date.now() / 1000) - 120}`];
  assert.match(await run('root', 'rules', 'backfill', file, ...range), /^0 .*added 2,87\d samples/s);
  assert.match(await run('root', 'rules', 'backfill', file, ...range), /^0 .*added 0 samples/s);
  const recorded = await send(
    withoutFlag,
    '/api/v1/query?query=max_over_time(job:checkout_errors:rate5m[2d])',
    as('shop'),
  );
  assert.match(recorded.text, /"team":"shop".*"3"/);

  const backups = join(nodes.directory, 'backups');
  assert.match(await run('root', 'backup', backups), /^0 .*1 rule group/s);
  assert.equal(
    (await send(node, '/prometheus/config/v1/rules/shop', as('shop'), { method: 'DELETE' })).status,
    202,
  );
  await node.waitFor('the group has stopped', async () => (await listed('root')) === '');
  assert.match(await run('root', 'restore', backups), /^0 .*Restored 1 rule group/s);
  await node.waitFor('the group runs with its selectors', isRunning);
});
