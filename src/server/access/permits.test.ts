import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, scopeTest, scopeText } from '../../lib/model/index.ts';
import { type Role, roles } from '../api/index.ts';
import { loadAccess } from './access_file.ts';
import { actingFor, everybody, includes, permitFor, readRights } from './permits.ts';
import { grantsIn } from './teams.ts';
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

test('a role includes only the lesser ones, and a caller without a credential is asked for one', () => {
  assert.deepEqual(
    roles.map((role) => roles.filter((needed) => includes(role, needed)).join()),
    ['viewer', 'viewer,responder', 'viewer,responder,editor', 'writer', roles.join()],
  );
  const anonymous = { name: 'anonymous', grants: [] };
  assert.throws(
    () => permitFor(anonymous, { role: 'viewer', isScoped: true }, { label: undefined, named: [] }),
    { status: 401 },
  );
});

test("one group's selectors do not reach into the tenant of another", async () => {
  const grants = ['role: viewer, tenants: [eu]', `role: viewer, tenants: [us], selectors: ['{team="shop"}']`];
  const us = await permit(grants, 'viewer', ['us']);
  const series = [{ tenant: 'us', team: 'shop' }, { tenant: 'us' }, { tenant: 'eu' }, {}];
  assert.deepEqual(
    series.filter((labels) => sees(us, labels)),
    [series[0]],
  );
});

test('a permit names the caller, and ties writes and silences to their tenant', async () => {
  const eu = { type: '=', name: 'tenant', value: 'eu' };
  const named = { user: 'u', caller: 'u as tenant eu', consumer: 'u as tenant eu', scope: [[eu]] };
  const plain = { user: 'u', caller: 'u', consumer: 'u' };
  assert.deepEqual(await permit(['role: admin'], 'viewer', ['eu']), named);
  assert.deepEqual(await permit(['role: admin'], 'responder', ['eu']), { ...named, tenantMatcher: eu });
  assert.deepEqual(await permit(['role: writer, tenants: [eu, us]'], 'writer', ['eu']), {
    ...named,
    consumer: 'u',
    tenant: { label: 'tenant', value: 'eu' },
  });
  const limited = 'role: responder, tenants: [eu]';
  assert.deepEqual(await permit([limited], 'responder'), { ...plain, scope: [[eu]], tenantMatcher: eu });
  assert.deepEqual(await permit([limited, 'role: admin, partial_response: false'], 'responder'), {
    ...plain,
    refusesPartial: true,
  });
});

const withTeams = await load(`
teams:
  - {name: shop, selectors: ['{team="shop"}'], tenants: [eu, us]}
  - {name: bank, selectors: ['{team="bank"}']}
users:
  - {name: member, role: editor, teams: [shop]}
  - {name: both, role: editor, teams: [shop, bank]}
  - {name: wide, role: editor, selectors: ['{team=~"shop|pay"}']}
  - {name: eu, role: editor, tenants: [eu]}
  - {name: root, role: admin}
  - {name: sender, role: writer}`);
const userOf = (...names: string[]) => ({
  name: 'u',
  grants: grantsIn(withTeams).filter(({ name = '' }) => names.includes(name)),
});

test('only its members and those with all of its rights act for a team, and then with no other rights', () => {
  const teamsOf = (name: string) =>
    ['shop', 'bank', 'unknown'].flatMap((team) => {
      try {
        return actingFor(userOf(name), withTeams, team)
          .grants.map(({ selectors = [] }) => selectors[0]?.[0]?.value)
          .join();
      } catch (error) {
        assert.equal((error as { status?: number }).status, 403);
        return [];
      }
    });
  assert.deepEqual(['member', 'both', 'wide', 'eu', 'root'].map(teamsOf), [
    ['shop'],
    ['shop', 'bank'],
    ['shop'],
    [],
    ['shop', 'bank'],
  ]);
});

test('an editor is unrestricted only in the tenants for which a group of theirs is', () => {
  const authorIn = (tenant: string) =>
    permitFor(
      userOf('member', 'eu'),
      { role: 'editor', isScoped: true, isForRules: true },
      { label: 'tenant', named: [tenant] },
    ).author;
  assert.deepEqual(
    authorIn('us')?.owners?.map(({ kind, name, selectors }) => `${kind} ${name} ${scopeText(selectors)}`),
    ['team shop {team="shop"}'],
  );
  assert.equal(authorIn('eu')?.owners, undefined);
  assert.deepEqual(authorIn('eu')?.entries, [
    { kind: 'team', name: 'shop' },
    { kind: 'user', name: 'eu' },
  ]);
});

test('stored rules read what their authors may read now', () => {
  const readable = (kind: 'user' | 'team', name: string) => {
    const scope = readRights(withTeams)([{ kind, name }], 'tenant');
    return scope ? scopeText(scope) : 'all';
  };
  assert.deepEqual(
    ['root', 'eu', 'sender', 'bank', 'gone'].map((name) => readable('user', name)),
    ['all', '{tenant="eu"}', '', '', ''],
  );
  assert.deepEqual([readable('team', 'bank'), readable('team', 'root')], ['{team="bank"}', '']);
});
