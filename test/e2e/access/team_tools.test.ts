/** A team's receivers and rules as other programs reach them, and its secrets on disk. */
import assert from 'node:assert/strict';
import { chmodSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { runCli } from '../../../src/cli/cli.ts';
import { realTool, skipWithoutPeers } from '../../compatibility/peers/programs.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { serveProvider } from '../discovery/provider.ts';
import { postJson, send } from './requests.ts';
import { accessFile, as, tokenOf } from './secured_cluster.ts';

test("a team's tools and secrets", async (context) => {
  const nodes = new TestNodes(context);
  const gone = await serveProvider(context, (_request, response) => void response.writeHead(404).end());
  const users = { root: 'role: admin', ann: 'role: editor, teams: [shop]' };
  const node = await nodes.start({
    name: 'n',
    headers: as('root'),
    flags: [
      `--web.access.file=${nodes.file('access.yml', accessFile(users, `teams: [{name: shop, selectors: ['{team="shop"}']}]`))}`,
      `--alertmanager.config.file=${nodes.file('am.yml', '{route: {receiver: none, group_wait: 0s}, receivers: [{name: none}]}')}`,
      '--alertmanager.teams.enable',
      '--alertmanager.teams.allowed-host=127.0.0.1',
      '--web.enable-rules-api',
      '--web.enable-admin-api',
    ],
  });
  await node.ready();
  const request = async (method: string, path: string, body?: object): Promise<string> => {
    const { status, text } = await send(node, path, as('ann'), {
      method,
      ...(body && { body: JSON.stringify(body) }),
    });
    assert.ok(status < 300, `${method} ${path}: ${status} ${text}`);
    return text;
  };
  const save = (alertmanager_config: string) =>
    request('POST', '/mimir/api/v1/alerts', { alertmanager_config });
  const fetched = async (): Promise<string> =>
    parse(await request('GET', '/mimir/api/v1/alerts')).alertmanager_config;
  await save(`global: {slack_api_url: ${gone}/hush-1, http_config: {proxy_url: null}, webex_api_url: ${gone}}
route: {receiver: r}
receivers:
  - name: r
    slack_configs: [{api_url: ${gone}/hush-2}]
    webhook_configs: [{url: ${gone}/hush-3, http_config: {authorization: {credentials: hush-4}}}]
    discord_configs: [{webhook_url: ${gone}/hush-5}]`);

  await context.test(
    'amtool accepts both configurations that Grafana reads, and saving one back changes nothing',
    { skip: skipWithoutPeers },
    async () => {
      const config = await fetched();
      const { original } = JSON.parse(await request('GET', '/mimir/alertmanager/api/v2/status')).config;
      for (const text of [config, original]) {
        const { exitCode, output } = await realTool('amtool', [
          'check-config',
          nodes.file('fetched.yml', text),
        ]);
        assert.equal(exitCode, 0, output);
        assert.doesNotMatch(text, /hush|none/);
      }
      for (const text of [config, config.replace(/https:..secret.invalid.(\w+)/g, '<secret:$1>')]) {
        await save(text);
        assert.equal(await fetched(), config);
      }
    },
  );

  await context.test("the requests of cortextool's and mimirtool's sync reach the rules API", async () => {
    const group = { name: 'g', rules: [{ record: 'r', expr: 'up' }] };
    for (const base of ['/mimir/api/v1', '/api/prom', '/mimir/api/prom', '/mimir/prometheus/config/v1']) {
      await request('POST', `${base}/rules/preview`, group);
      assert.deepEqual(parse(await request('GET', `${base}/rules`)), { preview: [group] });
      await request('DELETE', `${base}/rules/preview/g`);
    }
  });

  await context.test('the warning about a failing receiver ends when it is deleted', async () => {
    await postJson(node, '/alertmanager/api/v2/alerts', as('root'), [
      { labels: { alertname: 'A', team: 'shop' } },
    ]);
    await node.waitFor('the warning', () => node.hasProblem('notifications_failing'));
    await save('{route: {receiver: r}, receivers: [{name: r}]}');
    await node.waitFor('its end', async () => !(await node.hasProblem('notifications_failing')));
  });

  await context.test(
    'the Raft log and manifests are closed to others, but not to the group of a shared volume',
    async () => {
      const backup = join(nodes.directory, 'backup');
      const folders = [join(node.data, 'control'), join(backup, 'backups')];
      const token = nodes.file('token.yml', `authorization: {credentials: ${tokenOf('root')}}`);
      const modesAfterBackup = async (): Promise<number[]> => {
        const out = (): void => undefined;
        assert.equal(
          await runCli(['backup', backup, `--url=${node.url}`, `--http.config.file=${token}`], {
            out,
            error: out,
          }),
          0,
        );
        return folders.map((folder) => statSync(folder).mode & 0o7777);
      };
      assert.deepEqual(
        (await modesAfterBackup()).map((mode) => mode & 0o7),
        [0, 0],
      );
      for (const [before, after] of [
        [0o755, 0o700],
        [0o2775, 0o2770],
      ] as const) {
        await node.stop();
        for (const folder of folders) chmodSync(folder, before);
        await node.restart();
        assert.deepEqual(await modesAfterBackup(), [after, after]);
      }
    },
  );
});
