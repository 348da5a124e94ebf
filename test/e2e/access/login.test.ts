/** Logging in to the UI of two nodes in a browser: by token, by password, and at a real OpenID Connect provider. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import Provider from 'oidc-provider';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from '../ui/browser.ts';
import { accessFile, securedCluster, tokenOf, users } from './secured_cluster.ts';

/** A user's groups are the words after the @ in their name. The provider starts once the redirect URI is known. */
async function identityProvider(context: TestContext) {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { privateKey } = await generateKeyPair('RS256', { extractable: true });
  const jwk = { ...(await exportJWK(privateKey)), kid: 'test' };
  const start = (redirectUri: string) => {
    const provider = new Provider(issuer, {
      clients: [{ client_id: 'torchring', client_secret: 'client-secret', redirect_uris: [redirectUri] }],
      jwks: { keys: [jwk] },
      claims: { email: ['email'], groups: ['groups'] },
      findAccount: (_, sub) => ({
        accountId: sub,
        claims: () => ({ sub, email: sub, groups: sub.split('@').slice(1) }),
      }),
    });
    server.on('request', provider.callback());
  };
  const sign = (audience: string) =>
    new SignJWT({ groups: ['sre'] })
      .setProtectedHeader({ alg: 'RS256', kid: 'test' })
      .setIssuer(issuer)
      .setSubject('script')
      .setAudience(audience)
      .setExpirationTime('5m')
      .sign(privateKey);
  return { issuer, start, sign };
}

test('logins', { skip: withoutBrowser }, async (context) => {
  const provider = await identityProvider(context);
  const more = `  - {name: pat, role: viewer}
oidc:
  issuer: ${provider.issuer}
  client_id: torchring
  client_secret_file: oidc-secret
  groups: [{name: sre, role: admin}, {name: shop, role: responder, selectors: ['{namespace="shop"}']}]
`;
  const { nodes, members } = await securedCluster(context, (files) => {
    files.file('access.yml', accessFile(users, more));
    files.file('oidc-secret', 'client-secret\n');
    return [
      `--web.config.file=${files.file('web.yml', `basic_auth_users: {pat: "${hashSync('sesame', 4)}"}`)}`,
    ];
  });
  const [first, second] = members;
  provider.start(`${first.url}/api/v1/access/oidc/callback`);
  const browser = await launchBrowser();
  context.after(() => browser.close());

  async function visit(path: string) {
    const { page, errors } = await openPage(browser);
    // The provider's pages would load fonts from the internet.
    await page.route(
      (url) => url.hostname !== '127.0.0.1',
      (route) => route.fulfill({ body: '' }),
    );
    await page.goto(first.url + path);
    const links = async () => {
      await page.getByRole('button', { name: 'Log out' }).waitFor();
      return page.locator('.nav-link').allInnerTexts();
    };
    const logIn = async (user: string, secret: string) => {
      await page.getByLabel('User').fill(user);
      await page.getByLabel('Password or token').fill(secret);
      await page.getByRole('button', { name: 'Log in', exact: true }).click();
    };
    const singleSignOn = async (name: string) => {
      await page.getByRole('link', { name: 'Log in with single sign-on' }).click();
      await page.locator('[name=login]').fill(name);
      await page.locator('[name=password]').fill('any');
      await page.getByRole('button', { name: 'Sign-in' }).click();
      await page.getByRole('button', { name: 'Continue' }).click();
    };
    return { page, errors, links, logIn, singleSignOn };
  }

  await context.test('a login works at every node, until the user logs out', async () => {
    const { page, links, logIn } = await visit('/silences');
    assert.deepEqual(await accessibilityFindings(page), []);
    await logIn('pat', 'wrong');
    await page.getByText('the token or password is wrong').waitFor();
    await logIn('pat', 'sesame');
    assert.ok((await links()).includes('Status'));
    await page.getByRole('link', { name: 'Status' }).click();
    await page.getByRole('link', { name: 'Flags' }).waitFor();
    assert.equal(await page.getByText('Audit log').count(), 0);
    await page.goto(`${second.url}/silences`);
    await page.getByText('pat · viewer').waitFor();
    await page.getByLabel('Filter silences').waitFor();
    assert.equal(await page.getByRole('button', { name: 'New silence' }).count(), 0);
    const [session] = await page.context().cookies();
    assert.partialDeepStrictEqual(session, { httpOnly: true, sameSite: 'Lax' });
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.getByText('Log in to Torchring').waitFor();
    const headers = { cookie: `${session?.name}=${session?.value}` };
    await first.waitFor(
      'the end of the session',
      async () => (await fetch(`${first.url}/api/v1/labels`, { headers })).status === 401,
    );
  });

  await context.test('a restricted user from the provider sees only pages that work for them', async () => {
    const { page, errors, links, singleSignOn } = await visit('/alerts?filter=x');
    await singleSignOn('kim@shop');
    const titles = await links();
    assert.equal(page.url(), `${first.url}/alerts?filter=x`);
    await page.getByText('Sees {namespace="shop"}').waitFor();
    assert.deepEqual(
      ['Query', 'Cluster', 'Status'].filter((title) => titles.includes(title)),
      ['Query'],
    );
    for (const title of titles) {
      await page.locator('.navigation').getByRole('link', { name: title, exact: true }).click();
      await page.locator('main:not(:has([aria-label=Loading]))').waitFor();
    }
    assert.deepEqual(
      errors.filter((error) => !error.includes('favicon')),
      [],
    );
  });

  await context.test('a user of no listed group is refused', async () => {
    const { page, singleSignOn } = await visit('/query');
    await singleSignOn('lee@sales');
    await page.getByText('user lee@sales lacks the role viewer').waitFor();
  });

  await context.test('an ID token is a bearer token, for this client only', async () => {
    const statusWith = async (audience: string) => {
      const headers = { authorization: `Bearer ${await provider.sign(audience)}` };
      return (await fetch(`${second.url}/api/v1/access/audit`, { headers })).status;
    };
    assert.deepEqual([await statusWith('torchring'), await statusWith('other')], [200, 401]);
  });

  await context.test('another site cannot use the cookie, and a removed token ends its session', async () => {
    const { page, links, logIn } = await visit('/audit');
    await logIn('', tokenOf('root'));
    await links();
    // Another port is another origin of the same site, so the browser does send the cookie.
    await page.goto(`${provider.issuer}/.well-known/openid-configuration`);
    await page.evaluate(
      `fetch('${first.url}/-/quit', { method: 'POST', mode: 'no-cors', credentials: 'include' })`,
    );
    await page.goto(`${first.url}/audit`);
    await page.getByRole('row', { name: /root quit denied/ }).waitFor();
    nodes.file('access.yml', accessFile({ reader: users.reader }));
    assert.equal((await first.post('/-/reload')).status, 200);
    await page.locator('.navigation').getByRole('link', { name: 'Targets' }).click();
    await page.getByText('Log in to Torchring').waitFor();
  });
});
