/** A restricted editor's SLO under a policy that drops series and blocks queries, through a failover and a restore. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { ReadRequestSchema } from '../../../proto/gen/prometheus/remote_pb.ts';
import { runCli } from '../../../src/cli/cli.ts';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { snappyCompress } from '../../../src/lib/base/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { send, writeMetric } from '../access/requests.ts';
import { accessFile, as, tokenOf } from '../access/secured_cluster.ts';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from './browser.ts';

const users = {
  root: 'role: admin',
  sender: 'role: writer',
  shop: `role: editor, selectors: ['{team="shop"}']`,
};
const policy = `write_relabel_configs:
  - {source_labels: [__name__], regex: junk, action: drop}
  - {regex: pod, action: labeldrop}
blocked_queries:
  - {pattern: 'sum(up{b="1",a="1"})by(job)', reason: Not this one}
  - {pattern: '.*orders_total.*', regex: true, time_range_longer_than: 1d, reason: Use the SLO}
  - {step_size_shorter_than: 1s}`;
const sloOf = (name: string, code: string): string => `
  - name: ${name}
    objective: 99
    sli:
      events:
        error_query: sum(rate(orders_total{code="${code}"}[{{.window}}]))
        total_query: sum(rate(orders_total[{{.window}}]))
    alerting: {name: Burn}`;
const slos = `version: prometheus/v1\nservice: shop\nslos:${sloOf('orders', '500')}${sloOf('typo', '5xx')}`;

const write = (node: TestNode, builder: WriteBatchBuilder) =>
  send(node, '/api/v1/write', as('sender'), { method: 'POST', body: encodeRemoteWrite(builder.finish()) });
const query = (node: TestNode, parameters: Record<string, string>) =>
  send(
    node,
    `/api/v1/query${parameters['step'] ? '_range' : ''}?${new URLSearchParams(parameters)}`,
    as('shop'),
  );

/** 10,000 orders of the shop, of which 40 fail in an early burst, with an idle stretch. All orders of the bank fail. */
async function writeOrders(node: TestNode): Promise<void> {
  const builder = new WriteBatchBuilder();
  const startMs = Date.now() - 50 * 60_000;
  for (let minute = 0; minute <= 50; minute++) {
    const add = (team: string, code: string, value: number) =>
      builder.add(
        Labels.fromRecord({ __name__: 'orders_total', team, code }),
        startMs + minute * 60_000,
        value,
      );
    add('shop', '500', Math.min(minute, 10) * 4);
    add('shop', '200', Math.max(0, minute - 30) * 498);
    add('bank', '500', minute * 1000);
  }
  // An SLO of the same name with a wider budget must not distort what the dashboard shows as achieved.
  const namesake = { team: 'shop', env: 'test', sloth_service: 'shop', sloth_slo: 'orders' };
  builder.add(Labels.fromRecord({ __name__: 'slo:error_budget:ratio', ...namesake }), Date.now(), 0.1);
  assert.equal((await write(node, builder)).status, 204);
}

async function untilBudgetIsRecorded(node: TestNode): Promise<void> {
  const left = 'slo:period_error_budget_remaining:ratio';
  const fresh = `abs(${left} - 0.6) < 1e-9 and timestamp(${left}) > ${Date.now() / 1000}`;
  await until('60% of the budget are left', async () =>
    (await query(node, { query: fresh })).text.includes('"team":"shop"'),
  );
}

async function checkPolicy(node: TestNode): Promise<void> {
  assert.equal((await writeMetric(node, as('sender'), 'junk', 7)).status, 204);
  assert.match((await send(node, '/api/v1/query?query=junk', as('root'))).text, /"result":\[\]/);
  const [colliding, nowMs] = [new WriteBatchBuilder(), Date.now()];
  for (const pod of [1, 2])
    colliding.add(Labels.fromRecord({ __name__: 'carts', pod: `${pod}` }), nowMs, pod);
  assert.match((await write(node, colliding)).text, /gives several series the labels .*carts/);
  for (const [parameters, expected] of [
    [{ query: 'sum by (job) (up{a="1", b="1"}) # mine' }, /^422 .*blocked_queries: Not this one/],
    [{ query: 'sum(up{a="1", b="1"})' }, /^200/],
    [{ query: 'sum(' }, /^400 .*parse error/],
    [{ query: 'rate(\norders_total[25h])' }, /^422 .*longer than 1d: Use the SLO/],
    [{ query: 'max_over_time(orders_total[2d:1h])' }, /^422/],
    [{ query: 'rate(orders_total[1d] offset 9d)' }, /^200/],
    [{ query: 'orders_total', start: '0', end: '86400', step: '60' }, /^200/],
    [{ query: 'orders_total', start: '0', end: '86460', step: '60' }, /^422/],
    [{ query: 'up', start: '0', end: '9', step: '0.5' }, /^422 .*shorter than 1s/],
  ] as const) {
    const { status, text } = await query(node, parameters);
    assert.match(`${status} ${text}`, expected, parameters.query);
  }
  const queries = [
    { endTimestampMs: BigInt(nowMs), matchers: [{ name: '__name__', value: 'orders_total' }] },
  ];
  const body = snappyCompress(toBinary(ReadRequestSchema, create(ReadRequestSchema, { queries })));
  const { status, text } = await send(node, '/api/v1/read', as('shop'), { method: 'POST', body });
  assert.match(`${status} ${text}`, /^400 .*Use the SLO/);
}

async function checkPages({ url }: TestNode): Promise<void> {
  const browser = await launchBrowser();
  try {
    const { page, errors } = await openPage(browser, { extraHTTPHeaders: as('shop') });
    await page.goto(`${url}/d/torchring-slos?from=now-1h`);
    await page.getByRole('row', { name: /shop orders 99.000% 30 99.600% 60.0% 0/ }).waitFor();
    await page.goto(`${url}/usage`);
    await page.getByRole('row', { name: 'shop 0 0 6', exact: true }).waitFor();
    assert.doesNotMatch((await page.locator('main').textContent()) ?? '', /sender|carts|junk|Not this one/);
    const admin = await openPage(browser, { extraHTTPHeaders: as('root') });
    await admin.page.goto(`${url}/usage`);
    await admin.page.getByRole('row', { name: 'sender 7 1 0', exact: true }).waitFor();
    assert.match((await admin.page.locator('main').textContent()) ?? '', /carts.*regex: junk.*Not this one/s);
    assert.deepEqual([...errors, ...admin.errors, ...(await accessibilityFindings(admin.page))], []);
  } finally {
    await browser.close();
  }
}

test("a team's SLO and the admin's policy survive a failover and a restore", {
  skip: withoutBrowser,
}, async (context) => {
  const nodes = new TestNodes(context);
  const flags = [
    `--policy.file=${nodes.file('policy.yml', policy)}`,
    `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
    '--web.enable-rules-api',
    '--web.enable-admin-api',
    '--cluster.shards=16',
  ];
  nodes.file('prometheus.yml', 'global: {evaluation_interval: 3s}');
  const run = async ({ url }: TestNode, user: string, ...words: string[]): Promise<string> => {
    const printed: string[] = [];
    const out = (text: string): void => void printed.push(text);
    const config = nodes.file('client.yml', `authorization: {credentials: ${tokenOf(user)}}`);
    const code = await runCli([...words, `--url=${url}`, `--http.config.file=${config}`], {
      out,
      error: out,
    });
    assert.equal(code, 0, printed.join(''));
    return printed.join('');
  };
  const members = await nodes.addCluster(3, () => ({ flags, headers: as('root') }));
  await Promise.all(members.map((member) => member.restart()));
  await members[0]?.replicated(3);
  const leaderId = (await members[0]?.view())?.leader;
  const [node, other] = members.filter(({ id }) => id !== leaderId) as [TestNode, TestNode];
  await writeOrders(node);

  const file = nodes.file('shop.yml', slos);
  const retention = /Warning: SLO "shop-orders" needs 30d .* is 15d/;
  const preview = await run(node, 'shop', 'rules', 'preview', file, '--since=1h');
  assert.match(preview, /sloth_severity="page", sloth_slo="orders", team="shop"/);
  const loaded = await run(node, 'shop', 'rules', 'load', file);
  assert.deepEqual(loaded.match(/\S+ has no data/g), ['"shop-typo" has no data']);
  const filled = await run(node, 'root', 'rules', 'backfill', file, '--since=1h');
  assert.match(filled, /remaining:ratio: added [1-9]/);
  for (const output of [preview, loaded, filled]) assert.match(output, retention);
  await untilBudgetIsRecorded(node);

  await members.find(({ id }) => id === leaderId)?.kill();
  await node.waitFor('the failover', async () =>
    (await node.view()).shards.every(({ owner }) => owner !== leaderId),
  );
  await untilBudgetIsRecorded(node);
  await checkPolicy(node);
  for (const code of ['slo_retention_short', 'relabel_collision'])
    await until(code, () => other.hasProblem(code));
  await checkPages(other);

  const backup = join(nodes.directory, 'backup');
  await run(node, 'root', 'backup', backup);
  await Promise.all([node.kill(), other.kill()]);
  const restored = await nodes.start({
    name: 'restored',
    flags: [...flags, '--storage.tsdb.retention.time=30d'],
    headers: as('root'),
  });
  await restored.ready();
  await run(restored, 'root', 'restore', backup);
  await untilBudgetIsRecorded(restored);
  assert.equal(await restored.hasProblem('slo_retention_short'), false);
  await checkPolicy(restored);
});

test('the dashboard names a misspelt metric, to those who see the SLO', {
  skip: withoutBrowser,
}, async (context) => {
  const nodes = new TestNodes(context);
  const node = await nodes.start({
    name: 'n',
    flags: [`--web.access.file=${nodes.file('access.yml', accessFile(users))}`, '--web.enable-rules-api'],
    headers: as('root'),
  });
  await node.ready();
  await writeOrders(node);
  for (const user of ['shop', 'root']) {
    const body = slos.replace(/orders_total(.*)/, `${user}_typo_total$1 or vector(0)`);
    assert.equal((await send(node, `/api/v1/slos/${user}`, as(user), { method: 'POST', body })).status, 200);
  }
  const browser = await launchBrowser();
  context.after(() => browser.close());
  const { page, errors } = await openPage(browser, { extraHTTPHeaders: as('shop') });
  await page.goto(`${node.url}/d/torchring-slos`);
  await page.getByText('SLO "shop-orders" reads the metric shop_typo_total, which does not exist').waitFor();
  assert.doesNotMatch((await page.locator('main').textContent()) ?? '', /root_typo/);
  assert.deepEqual(errors, []);
});
