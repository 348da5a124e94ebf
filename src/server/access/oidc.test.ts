import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { fastify } from 'fastify';
import { silentLogger, systemClock } from '../../lib/base/index.ts';
import { needs } from '../api/index.ts';
import { WebSettings } from '../web/index.ts';
import { type AccessControl, controlAccess } from './access_control.ts';
import { loadAccess } from './access_file.ts';
import { accessRoutes } from './access_routes.ts';
import { Authenticator } from './authenticator.ts';
import type { Sessions } from './sessions.ts';
import { IdentityProvider } from './testing/identity_provider.ts';

const nowSeconds = () => Math.floor(systemClock.nowMs() / 1000);

async function start(context: TestContext, settings = '', group = 'sre') {
  const provider = await new IdentityProvider().listen(context);
  const load = (name: string) =>
    loadAccess(
      'access.yml',
      async () =>
        `oidc: {issuer: "${provider.issuer}", client_id: torchring, groups: [{name: ${name}, role: admin}], ${settings}}`,
    );
  let access = await load(group);
  const time = { elapsedMs: 0 };
  const clock = { ...systemClock, monotonicMs: () => time.elapsedMs };
  const sessions = { begin: async () => 'session' } as unknown as Sessions;
  const authenticator = new Authenticator(new WebSettings('', silentLogger), sessions, clock);
  const control = { access: () => access, authenticator, sessions } as AccessControl;
  const app = fastify({ forceCloseConnections: true });
  controlAccess(app, control);
  app.register(accessRoutes, { control, externalUrl: '', uiPrefix: '' });
  app.get('/data', needs.viewer, async () => 'data');
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  context.after(() => app.close());
  const reload = async (name = group) => {
    access = await load(name);
  };
  /** Sends a token, or a new one with these claims. */
  const bearer = async (given?: object | string) => {
    const token = typeof given === 'string' ? given : await provider.sign(given);
    return outcome(await fetch(`${url}/data`, { headers: { authorization: `Bearer ${token}` } }));
  };
  return { provider, time, reload, bearer, ...browser(url) };
}

const outcome = async (response: Response) =>
  `${response.status} ${response.headers.get('location') ?? (await response.text())}`;

function browser(url: string) {
  const cookies = new Map<string, string>();
  const cookie = () => [...cookies].map((pair) => pair.join('=')).join('; ');
  const get = async (path: string) => {
    const response = await fetch(url + path, { redirect: 'manual', headers: { cookie: cookie() } });
    for (const [name = '', value] of response.headers.getSetCookie().map((one) => one.split(/[=;]/))) {
      if (value) cookies.set(name, value);
      else cookies.delete(name);
    }
    return response;
  };
  const begin = async (page = '') => {
    const sent = new URL((await get(`/oidc/login?page=${page}`)).headers.get('location') ?? '').searchParams;
    const finish = async (result = `code=${sent.get('nonce')}`) =>
      outcome(await get(`/oidc/callback?state=${sent.get('state')}&${result}`));
    return { scope: sent.get('scope'), finish };
  };
  return { begin, cookie };
}

test('an unverified address gives no role', async (context) => {
  const email = 'boss@example.com';
  const { provider, bearer, begin } = await start(context, 'groups_claim: email', email);
  for (const email_verified of [true, 'true', undefined])
    assert.equal(await bearer({ email, email_verified }), '200 data');
  for (const email_verified of [false, 'false']) {
    provider.idClaims = { email, email_verified };
    assert.match(await bearer(), /^403 .* has not verified the email of user kim/);
    assert.match(await (await begin()).finish(), /^403 .* has not verified/);
  }
  provider.idClaims = { email };
  provider.userInfo = { email, email_verified: false };
  assert.match(await (await begin()).finish(), /^403 .* has not verified/);
});

test("Keycloak's realm roles are found, also if only the access token has them", async (context) => {
  const { provider, bearer, begin } = await start(
    context,
    'scopes: [roles, openid], groups_claim: realm_access.roles',
  );
  provider.accessClaims = { realm_access: { roles: ['offline_access', 'sre'] } };
  const { scope, finish } = await begin();
  assert.equal(scope, 'openid roles');
  assert.match(await finish(), /^302/);
  assert.equal(await bearer(provider.accessClaims), '200 data');
  assert.equal(await bearer({ 'realm_access.roles': 'sre' }), '200 data');
});

test('a token gets 5xx until its key can be fetched', async (context) => {
  const { provider, bearer, time } = await start(context);
  provider.failing = /./;
  assert.match(await bearer(), /^502 .*HTTP status 500/);
  provider.failing = /keys/;
  assert.match(await bearer(), /^503 failed to fetch the signing keys/);
  provider.failing = /^$/;
  time.elapsedMs += 5_000;
  assert.equal(await bearer(), '200 data');
  provider.rotate();
  assert.match(await bearer(), /^503 .*rotated/);
  assert.equal(provider.keyRequests, 2);
  time.elapsedMs += 5_000;
  assert.equal(await bearer(), '200 data');
});

test('a withdrawn key stops working after ten minutes, and a reused key ID is picked up', async (context) => {
  const { provider, bearer, time } = await start(context);
  const old = await provider.sign();
  assert.equal(await bearer(old), '200 data');
  provider.rotate('first');
  time.elapsedMs += 601_000;
  assert.match(await bearer(old), /^401/);
  provider.rotate('first');
  provider.failing = /keys/;
  time.elapsedMs += 5_000;
  assert.match(await bearer(), /^503/);
  provider.failing = /^$/;
  time.elapsedMs += 5_000;
  assert.equal(await bearer(), '200 data');
});

test('tokens work and reloads apply while the provider is down', async (context) => {
  const { provider, bearer, reload, time } = await start(context);
  assert.equal(await bearer(), '200 data');
  provider.failing = /./;
  await reload();
  time.elapsedMs += 3_600_000;
  assert.equal(await bearer(), '200 data');
  await reload('ops');
  assert.match(await bearer(), /^403/);
  assert.equal(await bearer({ groups: ['ops'] }), '200 data');
});

test('a token from a clock that is slightly ahead works, and an invalid one gets 401', async (context) => {
  const { provider, bearer } = await start(context);
  const groups = ['sre'];
  assert.equal(await bearer({ groups, nbf: nowSeconds() + 3 }), '200 data');
  const wrong = [
    { nbf: nowSeconds() + 3_600 },
    { exp: nowSeconds() - 1 },
    { exp: undefined },
    { sub: undefined },
    { aud: 'other' },
    { iss: 'other' },
  ];
  for (const claims of wrong) assert.match(await bearer({ groups, ...claims }), /^401/);
  const [header, , signature] = (await provider.sign({})).split('.');
  const [, payload] = (await provider.sign()).split('.');
  const others = ['none', 'HS256'].map((alg) => Buffer.from(JSON.stringify({ alg })).toString('base64url'));
  for (const one of [header, ...others]) assert.match(await bearer(`${one}.${payload}.${signature}`), /^401/);
});

test('logins in two tabs each return to their page, and abandoned ones do not pile up', async (context) => {
  const { begin, cookie } = await start(context);
  for (let i = 0; i < 30; i++) await begin();
  assert.ok(cookie().length < 7_000);
  const [first, second] = [await begin('alerts'), await begin('targets')];
  assert.match(await first.finish(), /^302 .*\/alerts$/);
  assert.match(await second.finish(), /^302 .*\/targets$/);
  assert.match(await first.finish(), /^400 this login has expired/);
});

test('a refusal names its cause', async (context) => {
  const { provider, bearer, begin } = await start(context);
  const { scope, finish } = await begin();
  assert.equal(scope, 'openid email groups');
  assert.match(
    await finish('error=invalid_scope&error_description=Invalid+scopes'),
    /^401 .*invalid_scope: Invalid scopes; set oidc.scopes/,
  );
  provider.idClaims = { _claim_names: { groups: 'src1' } };
  assert.match(await (await begin()).finish(), /^403 .*too many groups/);
  assert.match(await bearer({ hasgroups: true }), /^403 .*too many groups/);
  assert.match(await bearer({}), /^403 .*sent no claim groups/);
  assert.match(await bearer({ groups: ['sales'] }), /^403 .*listed in oidc.groups/);
});
