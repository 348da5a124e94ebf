/** `torchring dashboards` and its API on a real node: owners, tenants, versions and limits. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCli } from '../../../src/cli/cli.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { startNode, TestNodes } from '../../harness/nodes.ts';
import { send } from '../access/requests.ts';
import { accessFile, as, tokenOf } from '../access/secured_cluster.ts';

const users = {
  root: 'role: admin',
  shop: `role: editor, selectors: ['{team="shop"}']`,
  'shop-reader': `role: viewer, selectors: ['{team="shop"}']`,
  bank: `role: editor, selectors: ['{team="bank"}']`,
  eu: 'role: editor, tenants: [eu]',
  'eu-reader': `role: viewer, tenants: [eu], selectors: ['{team="web"}']`,
  us: 'role: editor, tenants: [us]',
};
const path = '/api/v1/dashboards';
const dashboard = (title: string, uid = 'public', more = {}) =>
  JSON.stringify({ uid, title, panels: [{ targets: [{ expr: '{__name__=~"ord.*"}' }] }], ...more });

test('saving dashboards is off by default', async (context) => {
  const node = await startNode(context);
  const { status, text } = await send(node, path, {}, { method: 'POST', body: dashboard('Shop') });
  assert.match(`${status} ${text}`, /^403 .*--web.enable-dashboards-api/);
});

test('saved dashboards', async (context) => {
  const nodes = new TestNodes(context);
  mkdirSync(join(nodes.directory, 'files'));
  const flags = [
    '--web.enable-dashboards-api',
    '--web.enable-lifecycle',
    `--web.dashboards.path=${nodes.directory}/files`,
    `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
    `--policy.file=${nodes.file('policy.yml', 'tenants: {label: tenant}')}`,
  ];
  const node = await nodes.start({ name: 'n', flags, headers: as('root') });
  await node.ready();
  await until('the policy applies', async () => (await send(node, path, as('eu'))).status === 200);
  const run = async (user: string, ...words: string[]): Promise<string> => {
    let printed = '';
    const out = (text: string): void => {
      printed += text;
    };
    const config = nodes.file('http.yml', `authorization: {credentials: ${tokenOf(user)}}`);
    const code = await runCli(['dashboards', ...words, `--url=${node.url}`, `--http.config.file=${config}`], {
      out,
      error: out,
    });
    return `${code} ${printed}`;
  };
  const load = (user: string, text: string, ...words: string[]) =>
    run(user, 'load', nodes.file('a.json', text), ...words);
  const post = async (user: string, body: string, headers = {}) => {
    const { status, text } = await send(node, path, { ...as(user), ...headers }, { method: 'POST', body });
    return `${status} ${text}`;
  };
  const titles = async (user: string, from = path): Promise<string> => {
    const entries: { title: string; stored?: object }[] = JSON.parse((await send(node, from, as(user))).text)
      .data.dashboards;
    return entries
      .filter(({ stored }) => stored)
      .map(({ title }) => title)
      .sort()
      .join();
  };

  await context.test('each owner keeps its own copy of a public dashboard', async () => {
    assert.equal(
      await load('shop', dashboard('Old'), '--folder=Web'),
      '0 Saved dashboard "Old" of shop at /d/public\n',
    );
    assert.match(await load('shop', dashboard('shop')), /^0 Replaced /);
    for (const user of ['bank', 'eu', 'root']) {
      const first = await load(user, dashboard(user));
      assert.match(first, /^0 Saved .* \/d\/public-\w{8}\n$/);
      assert.equal(await load(user, dashboard(user)), first.replace('Saved', 'Replaced'));
    }
    assert.match(await run('shop', 'list'), /^public +shop +Web +saved +shop$/m);
    assert.deepEqual(
      JSON.parse((await run('shop', 'get', 'public')).slice(2)),
      JSON.parse(dashboard('shop')),
    );
  });

  await context.test('UIDs that differ only in characters that a URL lacks stay apart', async () => {
    const [uids, paths] = [['заказы', 'оплата', 'a.b', 'a:b'], [] as string[]];
    for (const uid of uids)
      paths.push(/^0 Saved .*\/d\/(.*)/.exec(await load('us', dashboard('Same', uid)))?.[1] ?? '');
    assert.equal(paths[2], 'a-b');
    for (const [at, uid] of uids.entries()) {
      assert.match(await load('us', dashboard('Renamed', uid)), RegExp(`^0 Replaced .*/d/${paths[at]}\n`));
      assert.match(await run('us', 'delete', paths[at] ?? ''), /^0 /);
    }
  });

  await context.test('a team neither sees nor changes the dashboards of another', async () => {
    const seen = {
      root: 'bank,eu,root,shop',
      'shop-reader': 'root,shop',
      bank: 'bank,root',
      'eu-reader': 'eu,root',
      us: 'root',
    };
    for (const [user, expected] of Object.entries(seen))
      for (const from of [path, '/api/v1/status/metric_uses?metric=orders'])
        assert.equal(await titles(user, from), expected, user);
    for (const verb of ['get', 'delete']) assert.match(await run('bank', verb, 'public'), /^1 .*HTTP 404/);
    assert.match(await load('shop-reader', dashboard('x')), /^1 .*lacks the role editor/);
    assert.match(await post('shop', dashboard('x'), { 'sec-fetch-site': 'cross-site' }), /^403 /);
    await load('root', dashboard('Common', 'common'));
    assert.match(await run('shop', 'delete', 'common'), /^1 .*wider rights/);
    await load('eu', dashboard('Europe', 'europe'));
    assert.match(await run('root', 'delete', 'europe'), /^1 .*--tenant/);
    assert.match(await run('root', 'delete', 'europe', '--tenant=eu'), /^0 Deleted dashboard "Europe"/);
    await until('the audit log names it', async () =>
      /delete_dashboard.*tenant=eu uid=europe title=Europe/.test(
        (await send(node, '/api/v1/access/audit', as('root'))).text,
      ),
    );
  });

  await context.test(
    'a change to an outdated version is refused, and an admin does not take ownership',
    async () => {
      const condition = { 'if-match': (await node.get(`${path}/public`)).headers.get('etag') };
      assert.match(await post('bank', dashboard('Taken'), condition), /^403 /);
      assert.match(await post('root', dashboard('Fixed'), condition), /^200 .*"owner":"shop"/);
      assert.match(await post('shop', dashboard('Late'), condition), /^412 .*changed by another request/);
      assert.match(await post('shop', dashboard('New'), { 'if-none-match': '*' }), /^412 .*Fixed/);
    },
  );

  await context.test('files and built-in dashboards keep their UIDs', async () => {
    assert.match(await load('shop', dashboard('Mine', 'torchring-cluster')), /torchring-cluster-\w{8}/);
    nodes.file('files/public.json', dashboard('From a file'));
    await node.post('/-/reload');
    assert.match(await run('shop', 'list'), /public +From a file.*Warning: .*"Fixed" is hidden by a file/s);
  });

  await context.test('a team that reaches a limit is told which, and stops nobody else', async () => {
    const sized = (uid: string, bytes: number) =>
      dashboard(uid, uid, { noise: randomBytes(bytes).toString('base64') });
    const asCurl = { 'content-type': 'application/x-www-form-urlencoded' };
    assert.match(
      await post('us', dashboard('Long', 'long', { text: 'a'.repeat(5_000_000) }), asCurl),
      /^200 /,
    );
    assert.match(await load('us', ' '.repeat(6_000_000)), /^1 .*larger than 5 MiB/);
    assert.match(await load('us', '[]'), /^1 .*not a Grafana dashboard.*HTTP 400/);
    assert.match(await post('us', sized('huge', 400_000)), /^400 .*limit is 524288/);
    for (let i = 0; i < 8; i++) assert.match(await post('us', sized(`d${i}`, 380_000)), /^200 /);
    assert.match(await post('us', sized('more', 380_000)), /^400 .*dashboards of us .* 4 MiB/);
    assert.match(await post('eu', sized('more', 380_000)), /^200 /);
  });
});
