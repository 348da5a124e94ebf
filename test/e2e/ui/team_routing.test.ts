/** The task of docs/use/team-receivers.md, as a restricted editor. With SCREENSHOTS=DIR, each step leaves a picture there. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { parse } from 'yaml';
import { runCli } from '../../../src/cli/cli.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { send } from '../access/requests.ts';
import { accessFile, as, tokenOf } from '../access/secured_cluster.ts';
import {
  accessibilityFindings,
  launchBrowser,
  openPage,
  waitUntilLoaded,
  withoutBrowser,
} from './browser.ts';

const users = {
  root: 'role: admin',
  shop: `role: editor, selectors: ['{team="shop"}']`,
  bank: `role: editor, selectors: ['{team="bank"}']`,
};
const main = `route: {receiver: platform, group_by: [alertname], group_wait: 0s, group_interval: 5s, routes: [{matchers: [team=payroll]}]}
receivers: [{name: platform}]`;

describe("a team's own receivers", { skip: withoutBrowser }, () => {
  let nodes: TestNodes;
  let node: TestNode;
  let browser: Browser;
  let page: Page;
  let [web, smtp] = ['', ''];
  let flags: string[];
  const received: string[] = [];
  const services = createServer(async (request, response) => {
    const [name] = /TorchringTest|Incident\w+/.exec(await text(request)) ?? [];
    if (request.url === '/hush-gone') return response.writeHead(404).end(`Cannot POST ${request.url}`);
    received.push(`${request.url} ${name}`);
    return response.end('ok');
  });
  const mail = createTcpServer((socket) => {
    let isInData = false;
    socket.write('220 ready\r\n');
    createInterface({ input: socket })
      .on('error', () => socket.destroy())
      .on('line', (line) => {
        if (line.startsWith('RCPT')) received.push(line);
        if (isInData && line !== '.') return;
        isInData = line === 'DATA';
        socket.write(isInData ? '354 go on\r\n' : '250 ok\r\n');
      });
  });

  const see = (shown: string | RegExp) => page.getByText(shown).filter({ visible: true }).first().waitFor();
  const dialog = () => page.getByRole('dialog');
  const press = (name: string, within = dialog()) =>
    within.getByRole('button', { name, exact: true }).click();
  const row = (name: string) => page.getByRole('region', { name, exact: true });
  const fill = async (values: Record<string, string>) => {
    for (const [label, value] of Object.entries(values))
      await dialog()
        .getByLabel(RegExp(`^${label}`))
        .fill(value);
  };
  const confirm = async (name: string) => {
    await press(name);
    await dialog().waitFor({ state: 'detached' });
  };
  const picture = async (name: string) => {
    await waitUntilLoaded(page);
    if (process.env['SCREENSHOTS'])
      await page.screenshot({ path: join(process.env['SCREENSHOTS'], `${name}.png`) });
  };
  const logIn = async () => {
    await page.goto(`${node.url}/routing`);
    await page.getByLabel('Token').fill(tokenOf('shop'));
    await page.getByRole('button', { name: 'Log in' }).click();
    await see('Receivers of user:shop');
  };
  const gets = async (...expected: string[]) => {
    await until(`the services get ${expected}`, () => received.length >= expected.length || undefined);
    assert.deepEqual(received.splice(0), expected);
  };
  const fire = (alertname: string, labels: object = { team: 'shop' }) => {
    const headers = { ...as('root'), 'content-type': 'application/json' };
    const post = { method: 'POST', body: JSON.stringify([{ labels: { alertname, ...labels } }]) };
    return node.waitFor(
      'the alert is accepted',
      async () => (await send(node, '/alertmanager/api/v2/alerts', headers, post)).status === 200,
    );
  };
  const run = async (user: string, ...words: string[]): Promise<string> => {
    const credentials = nodes.file('token.yml', `authorization: {credentials: ${tokenOf(user)}}`);
    const printed: string[] = [];
    const out = (line: string): void => void printed.push(line);
    const code = await runCli([...words, `--url=${node.url}`, `--http.config.file=${credentials}`], {
      out,
      error: out,
    });
    return `${code} ${printed.join('')}`;
  };

  before(async () => {
    for (const server of [services, mail]) await once(server.listen(0, '127.0.0.1'), 'listening');
    [web = '', smtp = ''] = [services, mail].map(
      (server) => `127.0.0.1:${(server.address() as AddressInfo).port}`,
    );
    nodes = new TestNodes();
    flags = [
      `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
      `--alertmanager.config.file=${nodes.file('alertmanager.yml', main)}`,
      `--alertmanager.teams.allowed-host=${web},${smtp}`,
      '--alertmanager.teams.enable',
      '--web.enable-admin-api',
      '--cluster.shards=4',
    ];
    const cluster = await nodes.addCluster(3, () => ({ flags, headers: as('root') }));
    await Promise.all(cluster.map((one) => one.start()));
    node = cluster[0] as TestNode;
    await node.replicated(3);
    browser = await launchBrowser();
    ({ page } = await openPage(browser, { viewport: { width: 1360, height: 1040 } }));
  });

  after(async () => {
    await browser?.close();
    await nodes?.close();
    services.close();
    mail.close();
  });

  test('the form tests and saves a webhook, Slack, PagerDuty and e-mail', async () => {
    await logIn();
    await picture('empty');
    await press('Add receiver', page.getByRole('main'));
    await fill({ Name: 'oncall', URL: `http://${web.replace('127.0.0.1', 'localhost')}/` });
    await press('Save');
    await see(/^host localhost.* is not allowed by/);
    await picture('refused');
    await fill({ URL: `http://${web}/hush-hook` });
    await confirm('Save');
    for (const [kind, values, expected] of [
      ['Slack', { 'Webhook URL': `http://${web}/hush-slack` }, '/hush-slack TorchringTest'],
      ['PagerDuty', { 'Integration key': 'hush-key', 'Events API': `http://${web}/pd` }, '/pd TorchringTest'],
      [
        'E-mail',
        { To: 'shop@example.test', From: 'a@example.test', SMTP: smtp },
        'RCPT TO:<shop@example.test>',
      ],
    ] as const) {
      await press('Add receiver', page.getByRole('main'));
      await dialog().getByText(kind, { exact: true }).click();
      await fill({ Name: kind.toLowerCase(), ...values, 'Alerts that match': `via="${kind}"` });
      if (kind === 'E-mail') await dialog().getByLabel('Require TLS').uncheck();
      await press('Send test');
      await see('The test notification was delivered');
      await gets(expected);
      await picture(kind);
      await confirm('Save');
    }
    await page.getByLabel("Test an alert's labels").fill('team="shop", via="Slack"');
    await see('Routed to user:shop/slack, platform');
    await picture('saved');
    assert.deepEqual(await accessibilityFindings(page), []);
    assert.doesNotMatch(await page.content(), /hush|payroll/);
    await fire('IncidentOfBank', { team: 'bank' });
    await fire('IncidentOne', { team: 'shop', via: 'Slack' });
    await gets('/hush-slack IncidentOne');
  });

  test("the commands and Mimir's API work, and a team sees why its receiver fails", async () => {
    const config = `route: {receiver: r}\nreceivers: [{name: r, slack_configs: [{api_url: "http://${web}/hush-gone", text: '{{ template "t" }}'}]}]`;
    const [file, template] = [
      nodes.file('bank.yml', config),
      nodes.file('slack.tmpl', '{{ define "t" }}text{{ end }}'),
    ];
    assert.match(await run('bank', 'alertmanager', 'get'), /^1 .*has no Alertmanager configuration/);
    assert.match(await run('bank', 'alertmanager', 'get', '--team=user:shop'), /^1 .*403/);
    assert.match(await run('bank', 'alertmanager', 'load', file), /^1 .*bank.yml:2: .*"t" is not defined/);
    assert.match(await run('bank', 'alertmanager', 'load', file, template), /^0 .*user:bank/);
    assert.match(
      await run('bank', 'alertmanager', 'get'),
      /^0 .*api_url: https:\/\/secret.invalid\/\w+.*slack.tmpl/s,
    );
    const headers = { ...as('bank'), 'user-agent': 'mimirtool/3.0.0' };
    const body = await (await fetch(`${node.url}/api/v1/alerts`, { headers })).text();
    assert.deepEqual(Object.keys(parse(body).template_files), ['slack.tmpl']);
    assert.equal((await send(node, '/api/v1/alerts', headers, { method: 'POST', body })).status, 201);
    assert.deepEqual(JSON.parse((await send(node, '/api/v1/alerts', as('bank'))).text).data, { alerts: [] });
    await node.waitFor('the failure is listed', async () =>
      (await send(node, '/alertmanager/api/v2/notifications', as('bank'))).text.includes('404: Cannot POST'),
    );
    assert.match(await run('root', 'alertmanager', 'delete', '--team=user:bank'), /^0 user:bank/);
    assert.match(
      (await send(node, '/api/v1/access/audit', as('root'))).text,
      /"save_alertmanager_config","subject":"team=user:bank"/,
    );
  });

  test('after a failover, edits keep the secrets and page nothing again', async () => {
    const { leader } = await node.view();
    await nodes.all.find(({ name }) => name === leader)?.kill();
    node = nodes.all.find(({ name }) => name !== leader) as TestNode;
    await fire('IncidentTwo');
    await gets('/hush-hook IncidentTwo');
    await page.goto(`${node.url}/routing`);
    await press('Edit', row('slack'));
    await fill({ 'Alerts that match': 'via=~"Slack|chat"', Channel: '#shop' });
    await picture('edit');
    await confirm('Save');
    await press('Delete', row('e-mail'));
    await confirm('Delete');
    await row('e-mail').waitFor({ state: 'detached' });
    await press('Edit YAML', page.getByRole('main'));
    await picture('yaml');
    await confirm('Save');
    await fire('IncidentThree', { team: 'shop', via: 'chat' });
    await gets('/hush-slack IncidentThree');
  });

  test('a new cluster pages the team after a restore, and no log has a secret', async () => {
    const backups = join(nodes.directory, 'backups');
    assert.match(await run('root', 'backup', backups), /^0 .*1 Alertmanager configuration/s);
    await Promise.all(nodes.all.map((one) => one.kill()));
    node = await nodes.start({ name: 'new', flags, headers: as('root') });
    await node.ready();
    assert.match(await run('root', 'restore', backups), /^0 .*Restored 1 Alertmanager configuration/s);
    await fire('IncidentFour', { team: 'shop', via: 'PagerDuty' });
    await gets('/pd IncidentFour');
    await logIn();
    await press('Send test', row('oncall'));
    await see('The test notification was delivered');
    await gets('/hush-hook TorchringTest');
    await picture('restored');
    assert.doesNotMatch(nodes.all.flatMap((one) => one.logLines()).join(), /hush/);
  });
});
