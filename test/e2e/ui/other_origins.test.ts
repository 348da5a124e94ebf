/** What pages of other origins can do in a real browser. Over plain HTTP, where it sends no Sec-Fetch-Site. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { launchBrowser, openPage, withoutBrowser } from './browser.ts';

/** Serves an empty page at /page. Otherwise it is a proxy like Karma's, which replaces Host and adds X-Forwarded-For. */
async function startProxy(context: TestContext, port: number): Promise<number> {
  const server = createServer((incoming, response) => {
    const { method, url: path } = incoming;
    if (path === '/page') return void response.writeHead(200, { 'content-type': 'text/html' }).end();
    const headers = { ...incoming.headers, host: `127.0.0.1:${port}`, 'x-forwarded-for': '127.0.0.1' };
    const upstream = request({ host: '127.0.0.1', port, path, method, headers }, (result) =>
      result.pipe(response.writeHead(result.statusCode ?? 502, result.headers)),
    );
    incoming.pipe(upstream).on('error', () => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

test('pages of other origins', { skip: withoutBrowser }, async (context) => {
  const nodes = new TestNodes();
  context.after(() => nodes.close());
  nodes.file('prometheus.yml', '');
  const routing = nodes.file('alertmanager.yml', 'route: {receiver: none}\nreceivers: [{name: none}]\n');
  const flags = [
    '--web.enable-lifecycle',
    '--web.enable-admin-api',
    '--web.cors.origin=http://trusted\\.test:\\d+',
    `--alertmanager.config.file=${routing}`,
  ];
  const node = await nodes.start({ name: 'node', flags });
  const api = '/alertmanager/api/v2';
  await until(
    'the node serves silences',
    async () => (await fetch(`${node.url}${api}/silences`)).ok || undefined,
  );
  const proxyPort = await startProxy(context, node.webPort);
  const browser = await launchBrowser(['--host-resolver-rules=MAP *.test 127.0.0.1', '--no-proxy-server']);
  context.after(() => browser.close());
  const { page } = await openPage(browser);
  const [direct, proxied] = [`http://node.test:${node.webPort}`, `http://proxy.test:${proxyPort}`];

  /** The response's status and body, or status 0 if the browser withholds it. */
  const send = (url: string, init: object = {}) =>
    page.evaluate<{ status: number; body: string }>(
      `fetch(${JSON.stringify(url)}, ${JSON.stringify(init)}).then(
        async (response) => ({ status: response.status, body: await response.text() }), () => ({ status: 0 }))`,
    );
  const headers = { 'content-type': 'application/json' };
  const body = JSON.stringify({
    matchers: [{ name: 'alertname', value: '.+', isRegex: true }],
    startsAt: new Date().toISOString(),
    endsAt: new Date(Date.now() + 3_600_000).toISOString(),
    createdBy: 'page',
    comment: 'everything',
  });
  const assertManagesSilences = async (base: string): Promise<void> => {
    const created = await send(`${base}${api}/silences`, { method: 'POST', headers, body });
    assert.equal(created.status, 200);
    const expired = await send(`${base}${api}/silence/${JSON.parse(created.body).silenceID}`, {
      method: 'DELETE',
    });
    assert.equal(expired.status, 200);
  };

  await context.test('a foreign page reads and changes nothing, and the log names it', async () => {
    await page.goto(`http://foreign.test:${proxyPort}/page`);
    for (const base of [direct, proxied]) {
      const url = `${base}${api}/silences`;
      for (const init of [{}, { headers }]) assert.equal((await send(url, init)).status, 0);
      assert.equal((await send(url, { method: 'POST', headers, body })).status, 0);
      await send(`${base}/-/quit`, { method: 'POST', mode: 'no-cors' });
    }
    assert.deepEqual(await (await fetch(`${node.url}${api}/silences`)).json(), []);
    assert.match(node.logTail(), /Refused a request.*--web\.cors\.origin/);
    assert.match(node.logTail(), /foreign\.test/);
  });

  await context.test('an origin of --web.cors.origin creates and expires silences', async () => {
    await page.goto(`http://trusted.test:${proxyPort}/page`);
    await assertManagesSilences(direct);
  });

  await context.test("so does a proxy's own page", async () => {
    await page.goto(`${proxied}/page`);
    await assertManagesSilences(proxied);
  });

  await context.test('the UI makes changes through a proxy that rewrites Host', async () => {
    await page.goto(`${proxied}/cluster`);
    await page.getByRole('button', { name: 'Drain' }).click();
    const response = page.waitForResponse(/cluster\/drain/);
    await page.getByRole('dialog').getByRole('button', { name: 'Drain' }).click();
    // The only node cannot be drained, which the route itself says.
    assert.equal((await response).status(), 400);
  });
});
