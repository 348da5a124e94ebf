import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, scopeTest } from '../../lib/model/index.ts';
import type { Role } from '../api/index.ts';
import { loadAccess } from './access_file.ts';
import { everybody, permitFor } from './permits.ts';
import { namedTenants } from './tenants.ts';

const load = (text: string) => loadAccess('access.yml', async () => text);

async function permit(grants: string[], role: Role, named: string[] = [], label: string | null = 'tenant') {
  const { users } = await load(`users: [${grants.map((grant, i) => `{name: u${i}, ${grant}}`)}]`);
  return permitFor(
    { name: 'u', grants: users },
    { role, isScoped: true },
    { label: label ?? undefined, named },
  );
}

const sees = ({ scope }: Awaited<ReturnType<typeof permit>>, labels: Record<string, string>) =>
  scope === undefined || scopeTest(scope)(Labels.fromRecord(labels));

test('the groups of a user add up, but a selector applies only to the role that it came with', async () => {
  const grants = ['role: viewer', `role: responder, selectors: ['{team="shop"}']`];
  assert.equal(sees(await permit(grants, 'viewer'), { team: 'bank' }), true);
  assert.equal(sees(await permit(grants, 'responder'), { team: 'bank' }), false);
  assert.equal(sees(await permit(grants, 'responder'), { team: 'shop' }), true);
  await assert.rejects(permit(grants, 'writer'), { status: 403, message: /lacks the role writer/ });
});

test('a user reads their own tenants, and can name only those', async () => {
  const grants = [`role: viewer, tenants: ['a.*', b], selectors: ['{team="shop"}']`];
  const all = await permit(grants, 'viewer');
  const seen = ['a.*', 'a.x', 'b', 'c', ''].filter((tenant) => sees(all, { tenant, team: 'shop' }));
  assert.deepEqual(seen, ['a.*', 'b']);
  assert.equal(sees(all, { tenant: 'b' }), false);
  assert.equal(sees(await permit(grants, 'viewer', ['b']), { tenant: 'a.*', team: 'shop' }), false);
  await assert.rejects(permit(grants, 'viewer', ['b', 'c']), { status: 403, message: /tenant c/ });
  await assert.rejects(permit(grants, 'viewer', [], null), { status: 503, message: /no tenants section/ });
});

test('a write has exactly one tenant', async () => {
  assert.deepEqual((await permit(['role: writer, tenants: [eu]'], 'writer')).tenant, {
    label: 'tenant',
    value: 'eu',
  });
  await assert.rejects(permit(['role: writer, tenants: [eu, us]'], 'writer'), { status: 400 });
  await assert.rejects(permit(['role: writer'], 'writer', ['eu', 'us']), { status: 400 });
  assert.equal((await permit(['role: writer'], 'writer')).tenant, undefined);
});

test('a tenant header keeps even an admin from routes that cover all series', () => {
  const tenancy = { label: 'tenant', named: ['eu'] };
  assert.throws(() => permitFor(everybody, { role: 'admin', isScoped: false }, tenancy), { status: 403 });
});

test('tenant headers are read as Mimir reads them', () => {
  assert.deepEqual(namedTenants({ 'x-scope-orgid': 'us|eu|us' }), ['eu', 'us']);
  assert.deepEqual(namedTenants({ 'thanos-tenant': 'eu' }), ['eu']);
  for (const bad of ['', '..', 'a/b', 'a|', 'x'.repeat(151)])
    assert.throws(() => namedTenants({ 'x-scope-orgid': bad }), { status: 400 });
  assert.throws(() => namedTenants({ 'x-scope-orgid': 'eu', 'thanos-tenant': 'us' }), { status: 400 });
});

test('a mistake in the access file is an error with its line, and never wider access', async () => {
  const mistakes = {
    'role: viewer, selectors: []': /list is empty/,
    'role: viewer, selectors: ': /list is empty/,
    'role: viewer, tenants: null': /list is empty/,
    "role: viewer, selectors: ['{}']": /at least one matcher/,
    "role: viewer, selectors: ['']": /selectors\[0\]/,
    'role: viewer, selectors: [null]': /selector is missing/,
    'role: viewer, selector: [\'{a="b"}\']': /selector/,
    'role: admin, tenants: [eu]': /admin cannot be restricted/,
    'role: root': /not one of/,
    'tenants: [eu]': /role is required/,
    'role: viewer, token_sha256: torchring_secret': /64 hexadecimal digits/,
  };
  for (const [entry, expected] of Object.entries(mistakes)) {
    await assert.rejects(load(`users:\n  - {name: a, ${entry}}`), ({ message }: Error) => {
      assert.match(message, /^access\.yml:2:/);
      assert.match(message, expected);
      return !message.includes('torchring_secret');
    });
  }
  await assert.rejects(load(''), /admits nobody/);
  await assert.rejects(load('users: [{name: a, role: viewer}, {name: a, role: admin}]'), /same credential/);
  await assert.rejects(load('oidc: {issuer: "http://login.example", client_id: a}'), /https URL/);
});

test('the hash of an empty token is refused, since it would admit an empty password', async () => {
  const hash = 'E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B855';
  await assert.rejects(load(`users: [{name: a, role: admin, token_sha256: ${hash}}]`), /an empty token/);
});

test('a list of selectors may span lines at any indentation', async () => {
  const { users } = await load(`users:
  - name: a
    role: viewer
    selectors: [
'{team="a"}',
  '{team="b"}'
  ]
  - {name: b, role: admin}`);
  assert.deepEqual(
    users.map(({ selectors }) => selectors?.length),
    [2, undefined],
  );
});

test('a no-break space is named as the cause of a syntax error', async () => {
  await assert.rejects(load('anonymous:\u00a0none\nusers: []'), /access.yml:1: .*no-break space/);
});
