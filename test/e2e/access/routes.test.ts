import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { rawHttp } from '../../../src/server/api/testing/raw_http.ts';
import { type DeclaredRoute, declaredRoutes, isServing, servingRoutes, startListeners } from './routes.ts';
import { verdictOf } from './verdicts.ts';

test('every route of every listener declares the role that it needs', async () => {
  const routes = await declaredRoutes();
  assert.equal(new Set(routes.map(({ listener }) => listener)).size, 3);
  assert.deepEqual(
    routes.filter(({ access }) => access === undefined).map(({ method, url }) => `${method} ${url}`),
    [],
    'add one of `needs` from src/server/api/access.ts to the options of these routes',
  );
});

test('every route has a verdict in verdicts.ts on what a team gets from it', async () => {
  const lacking = (await servingRoutes()).filter((route) => verdictOf(route) === undefined);
  assert.deepEqual(
    lacking.map(({ listener, method, url }) => `${method} ${url} (${listener})`),
    [],
  );
});

/** The routes that take a POST and change nothing. Listed here, so that a wrong role on a new route fails the test. */
const postedReads =
  /\/api\/v1\/(query|query_range|query_exemplars|format_query|parse_query|series|labels|read|rules\/(preview|backfill)|explore\/\w+)$/;
const isChange = ({ method, url }: DeclaredRoute): boolean => method !== 'GET' && !postedReads.test(url);
const isAlertmanagerChange = (route: DeclaredRoute): boolean =>
  isChange(route) && /\/api\/v2\//.test(route.url);
const nameOf = ({ listener, method, url }: DeclaredRoute): string => `${method} ${url} (${listener})`;

const json = { 'Content-Type': 'application/json' };
const form = { 'Content-Type': 'application/x-www-form-urlencoded' };
const foreign = { Origin: 'http://other.test' };

async function browserTable(context: TestContext, variables: Record<string, string> = {}) {
  const listeners = await startListeners(variables);
  context.after(listeners.close);
  const routes = listeners.routes.filter(isServing);
  const send = (route: DeclaredRoute, method: string, headers: Record<string, string>) =>
    rawHttp(listeners.portOf(route), {
      method,
      path: route.url.replace(/:\w+|\*/g, 'x'),
      headers: { Host: 'node:9090', ...headers },
    });
  /** Asserts that exactly the routes that `isExpected` selects refuse a request with these headers. */
  const assertRefused = async (
    headers: Record<string, string>,
    isExpected: (route: DeclaredRoute) => boolean,
  ) => {
    const refused: string[] = [];
    for (const route of routes) {
      const { status, body } = await send(route, route.method, headers);
      if (status === 403 && body.includes('--web.cors.origin')) refused.push(nameOf(route));
    }
    assert.deepEqual(refused, routes.filter(isExpected).map(nameOf), JSON.stringify(headers));
  };
  /** The changes for which a page may send the headers that mark a request as the UI's or a proxy's. */
  const grantedPreflights = async (): Promise<string[]> => {
    const granted: string[] = [];
    for (const route of routes.filter(isChange)) {
      const { headers } = await send(route, 'OPTIONS', {
        ...foreign,
        'Access-Control-Request-Method': route.method,
        'Access-Control-Request-Headers': 'x-forwarded-host,x-requested-with',
      });
      const allowed = `${headers.get('access-control-allow-methods')} ${headers.get('access-control-allow-headers')}`;
      if (/x-forwarded-host|x-requested-with|\*/i.test(allowed)) granted.push(nameOf(route));
      assert.equal(headers.get('access-control-allow-credentials'), undefined);
    }
    return granted;
  };
  return { routes, assertRefused, grantedPreflights };
}

test('every route that changes something, and no other, refuses a page of another origin', async (context) => {
  const { assertRefused, grantedPreflights } = await browserTable(context);
  for (const headers of [
    { ...foreign, ...form },
    { ...foreign, ...json },
    { Origin: 'http://node:3000' },
    { Origin: 'null' },
    { 'Sec-Fetch-Site': 'same-site' },
    { ...foreign, ...json, 'Sec-Fetch-Site': 'cross-site', 'X-Forwarded-For': '10.0.0.1' },
    // Android's WebView adds this header to every request.
    { ...foreign, 'X-Requested-With': 'com.example.app' },
  ])
    await assertRefused(headers, isChange);
  assert.deepEqual(await grantedPreflights(), []);
});

test('no route refuses the UI, also behind a proxy, or a client that is no browser', async (context) => {
  const { assertRefused } = await browserTable(context);
  for (const headers of [
    {},
    { Origin: 'http://node:9090' },
    { Origin: 'https://proxy.test', 'Sec-Fetch-Site': 'same-origin' },
    { Origin: 'http://proxy.test', 'X-Forwarded-Host': 'proxy.test:80' },
    // nginx rewrites Host by default, and adds nothing.
    { Origin: 'http://proxy.test', 'X-Requested-With': 'torchring' },
    // Grafana's proxy removes Origin.
    { 'Sec-Fetch-Site': 'same-origin', 'X-Forwarded-For': '10.0.0.1' },
  ])
    await assertRefused(headers, () => false);
});

test("Karma's proxy reaches the Alertmanager API over plain HTTP, but a form through a proxy does not", async (context) => {
  const { assertRefused } = await browserTable(context);
  const proxied = { Origin: 'http://karma:8080', 'X-Forwarded-For': '10.0.0.1' };
  await assertRefused({ ...proxied, ...json }, (route) => isChange(route) && !isAlertmanagerChange(route));
  await assertRefused(
    { ...proxied, 'Content-Type': 'text/plain; application/json' },
    (route) => isChange(route) && !(isAlertmanagerChange(route) && route.method === 'DELETE'),
  );
});

test('every route that cannot be limited to some series refuses extra_label', async (context) => {
  const listeners = await startListeners({ TORCHRING_WEB_ENABLE_ADMIN_API: 'true' });
  context.after(listeners.close);
  for (const route of listeners.routes.filter(isServing)) {
    const path = `${route.url.replace(/:\w+|\*/g, 'x')}?extra_label=team=pay`;
    const { status } = await rawHttp(listeners.portOf(route), { method: route.method, path });
    const cannotObey = verdictOf(route)?.kind === 'refused' || route.access?.isForRules === true;
    assert.equal(status === 403, cannotObey && route.access?.role !== 'anyone', nameOf(route));
  }
});

test('with --web.allowed-host, every listener refuses other names', async (context) => {
  const listeners = await startListeners({
    TORCHRING_WEB_ALLOWED_HOST: 'Node.test',
    TORCHRING_WEB_EXTERNAL_URL: 'https://outside.test',
  });
  context.after(listeners.close);
  const known = [
    'node.test:1',
    'NODE.test.',
    'outside.test',
    'localhost:1',
    'a.localhost',
    '10.0.0.1:1',
    '[::1]:1',
  ];
  const unknown = ['other.test:1', 'a.node.test', 'localhost.test', 'alocalhost', '127.0.0.1.test'];
  for (const route of listeners.routes.filter(({ method, url }) => method === 'GET' && url === '/-/healthy'))
    for (const Host of [...known, ...unknown]) {
      const { status } = await rawHttp(listeners.portOf(route), { path: route.url, headers: { Host } });
      assert.equal(status, known.includes(Host) ? 204 : 403, `${Host} ${nameOf(route)}`);
    }
});

test('--web.cors.origin limits who may read each path of the Alertmanager API', async (context) => {
  const listeners = await startListeners({ TORCHRING_WEB_CORS_ORIGIN: 'http://good\\.test' });
  context.after(listeners.close);
  const routes = listeners.routes.filter(
    ({ method, url }) => method === 'GET' && url.endsWith('/api/v2/alerts'),
  );
  assert.equal(routes.length, 3);
  for (const route of routes)
    for (const method of ['GET', 'OPTIONS'])
      for (const Origin of ['http://good.test', 'http://good.test.example']) {
        const request = {
          method,
          path: route.url,
          headers: { Origin, 'Access-Control-Request-Method': 'GET' },
        };
        const { headers } = await rawHttp(listeners.portOf(route), request);
        assert.equal(
          headers.get('access-control-allow-origin'),
          Origin === 'http://good.test' ? Origin : undefined,
        );
      }
});

test('--web.cors.origin opens the Alertmanager API, and nothing else, to its origins', async (context) => {
  const { routes, assertRefused, grantedPreflights } = await browserTable(context, {
    TORCHRING_WEB_CORS_ORIGIN: 'http://other\\.test',
  });
  const request = { ...json, 'Sec-Fetch-Site': 'cross-site' };
  await assertRefused({ ...request, ...foreign }, (route) => isChange(route) && !isAlertmanagerChange(route));
  await assertRefused({ ...request, Origin: 'http://other.test.example' }, isChange);
  assert.deepEqual(await grantedPreflights(), routes.filter(isAlertmanagerChange).map(nameOf));
});
