import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import fastify from 'fastify';
import { httpServerOptions } from '../api/index.ts';
import { registerUi } from './ui_routes.ts';

const page = '<html data-root="./" data-home="/query"><script src="./assets/a.js">';

/** Each asset contains its own name. */
async function serve(context: TestContext, files: readonly string[], homeDashboard = '') {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-ui-'));
  context.after(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, 'assets'));
  for (const name of files) writeFileSync(join(directory, name), name === 'index.html' ? page : name);
  const app = fastify(httpServerOptions());
  await app.register(async (scope) => registerUi(scope, 'prometheus', { directory, homeDashboard }), {
    prefix: '/prom',
  });
  return (url: string, headers: Record<string, string> = {}) => app.inject({ url, headers });
}

test('without a build, the root says how to make one', async (context) => {
  const response = await (await serve(context, []))('/prom/');
  assert.equal(response.statusCode, 200);
  assert.match(response.body, /not built.*npm run build:ui/s);
});

test('pages have a Content-Security-Policy, and browsers are sent to their canonical URL', async (context) => {
  const get = await serve(context, ['index.html']);
  const browser = { accept: 'text/html' };
  assert.match(
    String((await get('/prom/alerts', browser)).headers['content-security-policy']),
    /^default-src 'self';/,
  );
  assert.equal((await get('/prom?a=b/', browser)).headers.location, './prom/?a=b/');
  assert.equal((await get('/prom/alerts/?a', browser)).headers.location, '../alerts?a');
  assert.equal((await get('/prom')).statusCode, 200);
});

test('a dashboard page finds the assets one level up, and Grafana links lose their title', async (context) => {
  const get = await serve(context, ['index.html'], 'a"b');
  assert.match((await get('/prom/d/abc')).body, /data-root="\.\.\/".* src="\.\.\/assets/);
  assert.match((await get('/prom/')).body, /data-root="\.\/" data-home="\/d\/a%22b"/);
  for (const path of ['abc/', 'abc/a-title', 'abc/a-title/']) {
    const url = `/prom/d/${path}?var-a=1`;
    const { href } = new URL(String((await get(url)).headers.location), `http://node${url}`);
    assert.equal(href, 'http://node/prom/d/abc?var-a=1');
  }
});

test('assets come in the smallest accepted encoding, and only from their folder', async (context) => {
  const get = await serve(context, ['assets/a.js', 'assets/a.js.br', 'assets/a.js.gz', 'outside.js']);
  const variant = async (accepted: string) => {
    const { headers, body } = await get('/prom/assets/a.js', { 'accept-encoding': accepted });
    return [headers['content-encoding'], body];
  };
  assert.deepEqual(await variant('gzip, br'), ['br', 'assets/a.js.br']);
  assert.deepEqual(await variant('gzip;q=0.5, br;q=0'), ['gzip', 'assets/a.js.gz']);
  assert.deepEqual(await variant(''), [undefined, 'assets/a.js']);
  for (const name of ['b.js', '..%2Foutside.js'])
    assert.equal((await get(`/prom/assets/${name}`)).statusCode, 404);
});
