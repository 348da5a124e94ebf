/** The life of two teams as docs/operate/teams.md describes it, from an access file without named teams. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { runCli } from '../../../src/cli/cli.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { Received } from '../../harness/api.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { accessFile, as, tokenOf } from './secured_cluster.ts';

const editor = (team: string): string => `role: editor, selectors: ['{team="${team}"}']`;
const member = (team: string): string => `role: editor, teams: [${team}]`;
const teams = `teams: [{name: shop, selectors: ['{team="shop"}']}, {name: pay, selectors: ['{team="pay"}']}]`;

async function cli(...words: string[]): Promise<string> {
  const printed: string[] = [];
  const out = (text: string): void => void printed.push(text);
  return `${await runCli(words, { out, error: out })} ${printed.join('')}`;
}

test('what a team has stored stays with it while people move, and a transfer pages nothing again', async (context) => {
  const pages: string[] = [];
  const pager = createServer(async (request, response) => {
    const { alerts } = (await json(request)) as Received['payload'];
    pages.push(
      ...alerts.map(
        ({ status, labels }) => `${request.url} ${status} ${labels['alertname']} ${labels['team']}`,
      ),
    );
    response.end();
  }).listen(0, '127.0.0.1');
  await once(pager, 'listening');
  context.after(() => pager.close());
  const nodes = new TestNodes(context);
  const access = (users: Record<string, string>, more = '') =>
    nodes.file('access.yml', accessFile({ root: 'role: admin', ...users }, more));
  const main =
    'route: {receiver: none, group_by: ["..."], group_wait: 0s, group_interval: 5s}\nreceivers: [{name: none}]';
  const node = await nodes.start({
    name: 'n',
    headers: as('root'),
    flags: [
      `--web.access.file=${access({ ann: editor('shop'), bob: editor('shop') })}`,
      `--alertmanager.config.file=${nodes.file('am.yml', main)}`,
      '--alertmanager.teams.enable',
      '--alertmanager.teams.allowed-host=127.0.0.1',
      '--web.enable-rules-api',
      '--web.enable-dashboards-api',
      '--web.enable-lifecycle',
    ],
  });
  await node.ready();
  const run = (user: string, line: string) =>
    cli(
      ...line.split(' '),
      `--url=${node.url}`,
      `--http.config.file=${nodes.file('token.yml', `authorization: {credentials: ${tokenOf(user)}}`)}`,
    );
  const ok = async (user: string, line: string): Promise<string> => {
    const printed = await run(user, line);
    assert.match(printed, /^0 /);
    return printed;
  };
  const reload = (users: Record<string, string>, more = '') =>
    access(users, more) && ok('root', 'cluster reload');
  const receivers = (path: string) =>
    nodes.file(
      'team.yml',
      `{route: {receiver: r}, receivers: [{name: r, webhook_configs: [{url: "http://127.0.0.1:${(pager.address() as AddressInfo).port}/${path}"}]}]}`,
    );
  const rules = (name: string) =>
    nodes.file(
      'alerts.yml',
      `groups: [{name: ${name}, interval: 1s, rules: [{alert: ${name}, expr: vector(1)}]}]`,
    );
  const dashboard = nodes.file('d.json', '{"uid": "d", "title": "Queue", "panels": []}');
  const paged = async (...expected: string[]): Promise<void> => {
    await until(`the pages ${expected}`, () => pages.length >= expected.length || undefined);
    assert.deepEqual(pages.splice(0).sort(), expected);
  };
  const orphans = (count: number) =>
    node.waitFor(
      `${count} problems of owners`,
      async () =>
        ((await node.view()).problems ?? []).filter(({ code }) => /owner|team/.test(code)).length === count,
    );

  await ok('ann', `alertmanager load ${receivers('shop')}`);
  await ok('ann', `rules load ${rules('A')}`);
  await ok('ann', `dashboards load ${dashboard}`);
  await paged('/shop firing A shop');

  await reload({ ann: `role: editor, selectors: ['{team=~"shop|pay"}']` });
  assert.match(await ok('ann', `rules load ${rules('A')}`), /Warning: .*narrower than yours/);

  await reload({ ann: editor('pay'), bob: editor('shop') });
  assert.doesNotMatch(await ok('ann', 'dashboards list'), /Queue/);
  assert.match(await ok('ann', `alertmanager load ${receivers('pay')}`), /user:ann~2/);
  const [copy] = /\/d\/d-\w+/.exec(await ok('ann', `dashboards load ${dashboard}`)) ?? [];
  await ok('ann', `rules load ${rules('B')}`);
  await ok('bob', `rules load ${rules('C')}`);
  await paged('/pay firing B pay', '/shop firing C shop');
  await orphans(0);

  await reload({ ann: member('pay') }, teams);
  await orphans(3);
  const [, left] =
    /(user:ann@\w+) {2}{team="shop"} {2}\(no editor\)/.exec(await ok('root', 'access owners')) ?? [];
  assert.match(await run('root', 'access transfer user:ann shop'), RegExp(`^1 .*name one of .*${left}`));
  assert.match(await run('ann', `access transfer ${left} pay`), /^1 .*HTTP 403/);
  assert.match(await run('root', `access transfer ${left} pay`), /^1 .*pay already has the Alertmanager/);
  for (const words of [`${left} shop`, 'user:bob shop', 'user:ann pay'])
    await ok('root', `access transfer ${words}`);
  await reload({ ann: member('pay'), eve: member('shop') }, teams);
  await orphans(0);
  assert.match(await ok('eve', `alertmanager load ${receivers('shop')}`), /of user:ann\n/);
  assert.match(await ok('ann', `dashboards load ${dashboard}`), RegExp(`Replaced .* of team pay at ${copy}`));
  await ok('eve', `rules load ${rules('A')}`);
  await ok('root', `rules load ${rules('A')} --team=pay`);
  await paged('/pay firing A pay');

  await ok('root', `alertmanager load ${receivers('all')} --team=cluster:all`);
  await paged(...['A pay', 'A shop', 'B pay', 'C shop'].map((alert) => `/all firing ${alert}`));
  assert.match(await run('root', 'access delete team:shop'), /^1 .*still have an editor/);
  await reload({ ann: member('pay') }, teams);
  await ok('root', 'access delete team:shop');
  assert.doesNotMatch(await ok('root', 'access owners'), /shop/);
  await orphans(0);
});

test('check access names mistakes in teams, and editors outside teams who can write to others', async (context) => {
  const nodes = new TestNodes(context);
  const check = (users: Record<string, string>, more = '') =>
    cli('check', 'access', nodes.file('access.yml', accessFile(users, more)));
  const both = (name: string) => `role: editor, selectors: ['{namespace="${name}"}', '{team="${name}"}']`;
  assert.match(
    await check({ shop: both('shop'), pay: both('pay') }),
    /^0 .*WARNING: the rules of user pay .* of user shop/s,
  );
  assert.doesNotMatch(
    await check({ a: editor('shop'), b: editor('pay'), c: member('pay') }, teams),
    /WARNING/,
  );
  assert.doesNotMatch(await check({ a: both('shop'), b: both('shop') }), /WARNING/);
  for (const [grant, more, message] of [
    [member('shpo'), teams, /:2: .*no team "shpo"/],
    ['role: editor, teams: ', teams, /the list is empty/],
    ['role: admin, teams: [shop]', teams, /cannot be restricted/],
    [`${editor('pay')}, teams: [shop]`, teams, /remove its own/],
    [member('shop'), 'teams: [{name: shop}]', /needs selectors/],
    [member('shop'), teams.replace('pay', 'shop'), /is repeated/],
  ] as const)
    assert.match(await check({ ann: grant }, more), message);
});
