/** Real nodes whose files differ, each in its own directory. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { globSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

const ids = Array.from({ length: 12 }, (_, i) => String(i));
const password = 'hunter2-hunter2';

interface Page {
  readonly alerts: readonly { readonly status: string; readonly labels: Record<string, string> }[];
}

/** The targets and the receivers. `pages` has a line for each notified alert. */
async function startServer(context: TestContext): Promise<{ address: string; pages: Set<string> }> {
  const pages = new Set<string>();
  const server = createServer(async (request, response) => {
    if (request.method === 'POST')
      for (const { status, labels } of ((await json(request)) as Page).alerts)
        pages.add(`${request.url} ${status} ${labels['alertname']} ${labels['id']}`);
    else if (request.headers.authorization !== `Bearer ${password}`) response.statusCode = 401;
    response.setHeader('content-type', 'text/plain; version=0.0.4').end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close().closeAllConnections());
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, pages };
}

test('all nodes run the files that most of them have', async (context) => {
  const { address, pages } = await startServer(context);
  const nodes = new TestNodes(context);
  const groups = ids.map((id) => ({ targets: [address], labels: { instance: id } }));
  const writeRouting = (node: number, receiver: string): string =>
    nodes.file(
      `etc-${node}/alertmanager.yml`,
      JSON.stringify({
        route: { receiver: 'r', group_by: ['...'], group_wait: '0s', group_interval: '1s' },
        receivers: [{ name: 'r', webhook_configs: [{ url: `http://${address}/${receiver}` }] }],
      }),
    );
  /** Each team has a job and a rule file. Returns the node's flags. */
  const write = (node: number, teams: readonly string[], more: object = {}): string[] => {
    mkdirSync(join(nodes.directory, `etc-${node}`), { recursive: true });
    const common = { authorization: { credentials: password } };
    const jobs = teams.map((team) => ({
      job_name: team,
      ...common,
      static_configs: groups,
      ...(team === 'tls' && more),
    }));
    for (const team of teams) {
      const rulesOf = (id: string): object[] => [{ alert: team, expr: 'vector(1)', labels: { id } }];
      nodes.file(
        `etc-${node}/${team}.rules`,
        JSON.stringify({ groups: ids.map((id) => ({ name: team + id, rules: rulesOf(id) })) }),
      );
    }
    nodes.file(`etc-${node}/targets.json`, JSON.stringify(node === 0 ? groups : []));
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['*.rules'],
      scrape_configs: [
        ...jobs,
        { job_name: 'listed', ...common, file_sd_configs: [{ files: ['targets.json'] }] },
      ],
    };
    return [
      `--config.file=${nodes.file(`etc-${node}/prometheus.yml`, JSON.stringify(config))}`,
      `--alertmanager.config.file=${writeRouting(node, node === 3 ? 'old' : 'pager')}`,
      '--cluster.shards=16',
      '--web.enable-lifecycle',
    ];
  };
  const members = await nodes.addCluster(3, (node) => ({ flags: write(node, ['billing']) }));
  const [first, second, third] = members as [TestNode, TestNode, TestNode];
  await Promise.all(members.map((node) => node.restart()));
  const resultOf = async (expr: string): Promise<number> =>
    Number((await query(first.url, expr)).data.result[0]?.value[1]);
  /** Waits for scrapes that begin from now on. */
  const allScraped = (job: string): Promise<unknown> => {
    const expr = `count(timestamp(up{job="${job}"}) > ${Date.now() / 1000} and up == 1)`;
    return first.waitFor(
      `all targets of ${job} are scraped`,
      async () => (await resultOf(expr)) === ids.length,
    );
  };
  const allPaged = (team: string, receiver = 'pager'): Promise<unknown> =>
    first.waitFor(`all rules of ${team} page`, () =>
      ids.every((id) => pages.has(`/${receiver} firing ${team} ${id}`)),
    );
  const named = (pattern: RegExp): Promise<unknown> =>
    until(`the status says ${pattern}`, async () =>
      (await second.view()).problems?.find(
        ({ code, message }) => code === 'config_mismatch' && pattern.test(message),
      ),
    );
  const reload = async (node: TestNode): Promise<string> => {
    const response = await node.post('/-/reload');
    assert.equal(response.status, 200);
    return response.text();
  };
  await Promise.all([allScraped('billing'), allScraped('listed'), allPaged('billing')]);

  await context.test('one reload reaches all nodes', async () => {
    for (const node of [0, 1, 2]) write(node, ['billing', 'shop']);
    assert.equal(await reload(second), '');
    await Promise.all([allScraped('shop'), allPaged('shop')]);
  });

  await context.test('a rollout takes effect with the second of three nodes', async () => {
    write(0, ['billing', 'shop', 'mail']);
    assert.match(await reload(first), /valid, .* missing on node-2, node-3\./);
    assert.doesNotMatch(await (await fetch(`${first.url}/api/v1/scrape_pools`)).text(), /mail/);
    assert.equal(await first.metric('prometheus_config_last_reload_successful'), 1);
    write(1, ['billing', 'shop', 'mail']);
    assert.match(await reload(second), /in force .* missing on node-3\./);
    await Promise.all([
      allScraped('mail'),
      allPaged('mail'),
      named(/scrape jobs \[mail\] are missing on node-3/),
    ]);
    assert.equal(await third.metric('torchring_cluster_config_mismatch'), 1);
  });

  await context.test(
    'a node from an old image gets the files, and stores them for its user alone',
    async () => {
      const fourth = await nodes.start({
        name: 'node-4',
        flags: [...write(3, []), `--cluster.join=${first.clusterAddress}`],
      });
      await fourth.waitFor(
        'it owns shards',
        async () => (await fourth.metric('torchring_shards_owned')) >= 2,
      );
      await Promise.all(['billing', 'shop', 'mail', 'listed'].map(allScraped));
      await named(/scrape jobs \[billing, shop, mail\] are missing on node-4/);
      await named(/^Target files \[targets.json\] differ between node-1 and node-2, node-3, node-4/);
      const withSecret = globSync('**', { cwd: nodes.directory, exclude: ['etc-*'], withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map((entry) => join(entry.parentPath, entry.name))
        .filter((path) => readFileSync(path, 'latin1').includes(password));
      assert.deepEqual(
        withSecret.map((path) => [path.split('/').at(-1), statSync(path).mode & 0o777]),
        Array(4).fill(['cluster-config.json', 0o600]),
      );
    },
  );

  await context.test("the Alertmanager's port reloads only its own files", async () => {
    for (const node of [0, 1, 2, 3]) {
      write(node, ['billing', 'shop', 'mail', 'unreleased']);
      writeRouting(node, 'other');
    }
    assert.equal(
      (await fetch(`http://${third.alertmanagerAddress}/-/reload`, { method: 'POST' })).status,
      200,
    );
    await fetch(`http://${first.alertmanagerAddress}/api/v2/alerts`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(ids.map((id) => ({ labels: { alertname: 'posted', id } }))),
    });
    await allPaged('posted', 'other');
    assert.doesNotMatch(await (await fetch(`${third.url}/api/v1/scrape_pools`)).text(), /unreleased/);
  });

  await context.test(
    'a node that lacks a certificate fails its reload, and runs the other jobs',
    async () => {
      const ca = readFileSync(new URL('../../../src/server/web/testing/tls/ca.pem', import.meta.url), 'utf8');
      for (const node of [0, 1, 2, 3]) {
        write(node, ['billing', 'shop', 'mail', 'unreleased', 'tls'], { tls_config: { ca_file: 'ca.pem' } });
        writeRouting(node, 'other');
        if (node !== 2) nodes.file(`etc-${node}/ca.pem`, ca);
      }
      assert.match(await reload(first), /^node-3 did not reload: .*etc-2\/ca\.pem/);
      await allScraped('unreleased');
    },
  );

  assert.deepEqual(
    [...pages].filter((page) => / resolved |^\/old/.test(page)),
    [],
  );
});
