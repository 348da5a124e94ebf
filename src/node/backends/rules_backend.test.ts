/** The rules API over a socket, with the real access control, on a Raft state in memory. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import Fastify from 'fastify';
import { parse, stringify } from 'yaml';
import { RuleCatalog, RuleEditor } from '../../actors/index.ts';
import { confiner, type RuleGroupView } from '../../alerts/rules/index.ts';
import { ruleGroupKind } from '../../alerts/state/index.ts';
import { ControlState } from '../../cluster/testing/control_state.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { atOnce, systemClock as clock, Registry, silentLogger } from '../../lib/base/index.ts';
import { Labels, scopeText } from '../../lib/model/index.ts';
import {
  type Access,
  Authenticator,
  controlAccess,
  loadAccess,
  readRights,
  ruleOwners,
  sha256,
} from '../../server/access/index.ts';
import { httpServerOptions, prometheusApi, type RulesFilter } from '../../server/api/index.ts';
import { WebSettings } from '../../server/web/index.ts';
import { DocumentStore, Inventory, Owners } from '../../storage/documents/index.ts';
import { ruleFileChecks } from '../config/config_files.ts';
import { rulesPage } from './rules_page.ts';
import { groupsIn } from './scoped_views.ts';

const users = {
  root: { role: 'admin' },
  oncall: { role: 'responder' },
  shop: { role: 'editor', selectors: ['{team="shop"}'] },
  colleague: { role: 'editor', selectors: ['{team="shop"}'] },
  bank: { role: 'editor', selectors: ['{team="bank"}'] },
  eu: { role: 'editor', tenants: ['eu'] },
  both: { role: 'editor', tenants: ['eu', 'us'] },
};

const group = (name = 'g', more: object = {}): string =>
  JSON.stringify({ name, rules: [{ alert: 'Down', expr: 'up == 0' }], ...more });

class Api {
  readonly state = new ControlState();
  /** What the workers report. */
  running: RuleGroupView[] = [];
  readonly audited: string[] = [];
  readonly #owners = new Owners(() => 'tenant');
  readonly #store = new DocumentStore(
    ruleGroupKind,
    fakeCluster({
      raft: {
        keyed: (space) => ({
          get: (key) => this.state.get(space, key),
          entries: () => this.state.entries(space),
          changesSince: (mark) => this.state.changesSince(space, mark),
        }),
        propose: async (command) => {
          await this.#beforeProposal();
          this.state.apply(command);
        },
        catchUp: async () => true,
      },
    }),
  );
  readonly ruleCatalog = new RuleCatalog({
    store: this.#store,
    manager: { configure: () => undefined },
    owners: this.#owners,
    checks: ruleFileChecks([]),
    clock,
  });
  readonly ruleEditor = new RuleEditor(this.#store, this.ruleCatalog, this.#owners, ruleFileChecks([]));
  #access: Access | undefined;
  #url = '';
  #beforeProposal = async (): Promise<void> => undefined;

  async start(context: TestContext, isRulesApiEnabled = true): Promise<this> {
    await this.reload(users);
    const app = Fastify({ ...httpServerOptions(), forceCloseConnections: true });
    controlAccess(app, {
      access: () => this.#access,
      tenantLabel: () => 'tenant',
      authenticator: new Authenticator(new WebSettings('', silentLogger), {} as never, clock),
      audit: {
        record: ({ user, action, subject, outcome }: Record<string, string>) =>
          this.audited.push(`${user} ${action} ${subject} ${outcome}`),
      },
    } as never);
    const rules = () => this.ruleEditor;
    const others = {
      backend: {
        remote: {},
        rules: async (filter: RulesFilter) => {
          const { scope } = filter;
          const visible = scope ? atOnce(groupsIn(scope, this.running, new Map())) : this.running;
          return { data: Buffer.from(JSON.stringify(rulesPage(visible, filter))) };
        },
      },
      remoteWrite: { acceptedMessages: [] },
      otlp: {},
      registry: new Registry(),
    };
    await app.register(prometheusApi, { ...others, rules, isRulesApiEnabled, clock } as never);
    this.#url = await app.listen({ host: '127.0.0.1', port: 0 });
    context.after(() => app.close());
    return this;
  }

  transfer(from: string, to: string): Promise<string[]> {
    const inventory = new Inventory(this.#owners);
    inventory.add(this.#store);
    return inventory.transfer(from, to);
  }

  /** Each user's token is their name. Resolves with what each group reads. */
  async reload(entries: Record<string, object>, teams: object[] = []): Promise<string[]> {
    const list = Object.entries(entries).map(([name, grant]) => ({
      name,
      token_sha256: sha256(name),
      ...grant,
    }));
    this.#access = await loadAccess('access.yml', async () => JSON.stringify({ users: list, teams }));
    this.#owners.configure(ruleOwners(this.#access), undefined);
    this.ruleCatalog.configure({
      groups: [],
      options: {} as never,
      readableBy: readRights(this.#access),
    });
    return Array.from(this.ruleCatalog.groups.values(), ({ confinement }) =>
      scopeText(confinement?.reads ?? [[]]),
    );
  }

  get status(): string {
    return this.ruleCatalog
      .problems()
      .map(({ code, message }) => `${code}: ${message}`)
      .join('\n');
  }

  /** `line` is `USER METHOD PATH`. Resolves with the status and the body. Like mimirtool, it sends no content type. */
  async send(line: string, body?: string | Buffer, headers: Record<string, string> = {}): Promise<string> {
    const [user, method = '', path = ''] = line.split(' ');
    const response = await fetch(`${this.#url}/prometheus/config/v1/rules${path}`, {
      method,
      headers: { authorization: `Bearer ${user}`, ...headers },
      body: body === undefined ? null : Buffer.from(body),
    });
    return `${response.status} ${await response.text()}`;
  }

  /** Applies no proposal until there are this many, and the last one after the others have returned. */
  holdProposals(count: number): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    let left = count;
    this.#beforeProposal = () => {
      if (--left > 0) return promise;
      resolve();
      return new Promise((applied) => setImmediate(applied));
    };
  }

  async etag(path: string): Promise<string> {
    const headers = { authorization: 'Bearer root' };
    return (
      (await fetch(`${this.#url}/prometheus/config/v1/rules${path}`, { headers })).headers.get('etag') ?? ''
    );
  }

  async read(line: string, headers: Record<string, string> = {}): Promise<unknown> {
    return parse((await this.send(line, undefined, headers)).replace(/^200 /, ''), { version: '1.1' });
  }
}

test('groups are created, read and deleted as the clients of Mimir expect, and changes are audited', async (context) => {
  const api = await new Api().start(context);
  assert.equal(await api.send('root GET'), '200 {}\n');
  assert.equal(await api.send('root GET /test/test'), '404 group does not exist\n');
  const text = group('a/b', {
    interval: '30s',
    evaluation_delay: '1m',
    align_evaluation_time_on_interval: true,
  });
  assert.match(await api.send('root POST /alloy%2Fshop', text), /^202 {"status":"success"/);
  assert.deepEqual(await api.read('oncall GET'), { 'alloy/shop': [JSON.parse(text)] });
  assert.deepEqual(await api.read('root GET /alloy%2Fshop/a%2Fb'), JSON.parse(text));
  assert.match(await api.send('oncall DELETE /alloy%2Fshop'), /^403 .*lacks the role editor/);
  assert.match(
    await api.send('root DELETE /alloy%2Fshop/a%2Fb', undefined, { 'content-type': 'application/json' }),
    /^202/,
  );
  assert.match(await api.send('root DELETE /alloy%2Fshop'), /^404/);
  assert.deepEqual(api.audited, [
    'root save_rule_group namespace=alloy/shop group=a/b saved=Down done',
    'oncall delete_rule_groups namespace=alloy/shop denied',
    'root delete_rule_groups namespace=alloy/shop group=a/b deleted=Down done',
    'root delete_rule_groups namespace=alloy/shop failed',
  ]);
  await api.send('root POST /n', group('g', { partial_response_strategy: 'WARN' }));
  assert.deepEqual(await api.read('root GET /n/g'), JSON.parse(group('g', { partial_data: 'evaluate' })));
  assert.deepEqual(await api.read('root GET /n/g', { 'user-agent': 'Grafana/12' }), JSON.parse(group()));
});

const grafana = { 'user-agent': 'Grafana/12.1.0' };

test('Grafana sees the groups of files and operator objects, and cannot change them', async (context) => {
  const api = await new Api().start(context);
  const rule = (team: string) => ({ alert: 'Down', expr: 'up == 0', for: '1m', labels: { team } });
  const rules = ['shop', 'bank'].map((team) => ({
    type: 'alerting',
    name: 'Down',
    query: 'up == 0',
    duration: 60,
    labels: { team },
  }));
  api.running = [
    { file: '/etc/r.yml', name: 'f', interval: 30, rules },
    { file: 'ns/object', source: 'operator', name: 'o', interval: 30, rules },
    { file: 'n', source: 'api', tenant: 'eu', name: 'foreign', interval: 30, rules },
    { file: 'n', source: 'api', name: 'deleted', interval: 30, rules },
  ] as never;
  const shown = (name: string) => ({ name, interval: '30s', rules: [rule('shop'), rule('bank')] });
  await api.send('root POST /n', group(), grafana);
  assert.deepEqual(await api.read('root GET', grafana), {
    n: [JSON.parse(group()), shown('foreign')],
    '/etc/r.yml': [shown('f')],
    'ns/object': [shown('o')],
  });
  assert.deepEqual(await api.read('shop GET /%2Fetc%2Fr.yml/f', grafana), {
    ...shown('f'),
    rules: [rule('shop')],
  });
  assert.deepEqual(await api.read('root GET'), { n: [JSON.parse(group())] });
  const before = api.state.snapshot();
  for (const [line, body, reason] of [
    ['POST /%2Fetc%2Fr.yml', group('f'), 'comes from the rule file /etc/r.yml'],
    ['POST /%2Fetc%2Fr.yml', group('renamed'), 'comes from the rule file /etc/r.yml'],
    ['DELETE /ns%2Fobject/o', undefined, 'comes from the Kubernetes object ns/object'],
    ['POST /n', group('foreign'), 'belongs to another tenant'],
  ])
    assert.match(await api.send(`root ${line}`, body, grafana), new RegExp(`^403 .*read-only.*${reason}`));
  assert.deepEqual(api.state.snapshot(), before);
  assert.match(await api.send('root DELETE /n/g', undefined, grafana), /^202/);
});

test('Grafana gets only fields that it knows, and saving keeps the others', async (context) => {
  const api = await new Api().start(context);
  const hidden = {
    labels: { team: 'shop', page: 'no' },
    limit: 5,
    query_offset: '1m',
    partial_data: 'evaluate',
  };
  await api.send('root POST /n', group('g', hidden));
  const rules = [{ alert: 'Down', expr: 'up == 0', labels: hidden.labels }];
  assert.deepEqual(await api.read('root GET /n/g', grafana), { name: 'g', rules });
  const added = { record: 'r', expr: 'up' };
  let last: object = added;
  for (const [namespace, name] of [
    ['n', 'g'],
    ['moved', 'renamed'],
  ]) {
    const text = stringify({ name, interval: '2m', rules: [...rules, last] }, { version: '1.1' });
    last = { ...added, labels: { ...hidden.labels } };
    assert.match(await api.send(`root POST /${namespace}`, text, grafana), /^202/);
    assert.deepEqual(await api.read(`root GET /${namespace}/${name}`), {
      name,
      interval: '2m',
      ...hidden,
      rules: [{ alert: 'Down', expr: 'up == 0' }, added],
    });
  }
  assert.match(
    await api.send('root POST /n', group(), grafana),
    /^400 the label team belongs to the whole group/,
  );
  assert.match(await api.send('root POST /n', 'text', grafana), /^400/);
});

test('texts are read back unchanged', async (context) => {
  const api = await new Api().start(context);
  const texts = fc.string({
    unit: fc.constantFrom(...' \n\t"\'\\#:-|é😀\u0085\u2028', 'no', '1'),
    minLength: 1,
  });
  for (const text of await fc.sample(texts, { seed: 1, numRuns: 30 })) {
    const sent = {
      name: 'no',
      rules: [{ alert: 'A', expr: '  up\n\n == 0\n', annotations: { on: text, [text]: '1e3' } }],
    };
    const escaped = JSON.stringify(sent).replaceAll('\u0085', '\\u0085').replaceAll('\u2028', '\\u2028');
    assert.match(await api.send('root POST /null', escaped), /^202/);
    assert.deepEqual(await api.read('root GET'), { null: [sent] });
  }
});

test('a group saved on Windows is read, unless its encoding would change its text', async (context) => {
  const api = await new Api().start(context);
  const text = 'name: g\r\nrules:\r\n- {alert: Café, expr: up}\r\n';
  for (const encoding of ['utf8', 'utf16le'] as const) {
    await api.send(`root POST /${encoding}`, Buffer.from(`\ufeff${text}`, encoding));
    assert.deepEqual(await api.read(`root GET /${encoding}/g`), parse(text));
  }
  assert.match(await api.send('root POST /n', Buffer.from(text, 'latin1')), /^400 line 3: invalid UTF-8/);
});

test('a refused group changes nothing, and the response says why', async (context) => {
  const api = await new Api().start(context);
  await api.send('shop POST /n', group());
  const before = api.state.snapshot();
  const cases: [string, RegExp][] = [
    ['name: g\nrules:\n- alert: A\n  expr: sum(up', /^400 line 4: .*could not parse expression/],
    [
      'name: g\nrules:\n- {alert: A, expr: up, labels: {team: bank}}',
      /^400 line 3: .*outside the group's selectors/,
    ],
    [`groups: [${group()}]`, /^400 the body must be one group, not a rule file/],
    ['', /^400 the body must be one rule group/],
    [`${group()}\n---\n${group('h')}`, /^400 the body must be one rule group/],
    [group('g', { rules: [] }), /^400 .*1 to 200 rules/],
    [group('g', { rules: [null] }), /^400 .*1 to 200 rules, got 0/],
    [group('g', { rules: [{}] }), /^400 .*a rule is empty/s],
    [`{name: g, rules: [&r {record: a, expr: ${'x'.repeat(9_000)}}${', *r'.repeat(99)}]}`, /^400 .*aliases/],
    [group('g', { interval: '1ms' }), /^400 .*at least 1s/],
    [group('g', { tenant: 'eu' }), /^400 .*X-Scope-OrgID/],
    [
      group('g', { rules: [{ alert: 'A', expr: `up{a=~"${'[a-z]{1000}'.repeat(30)}"}` }] }),
      /^400 .*counted repetitions/,
    ],
    [group('..'), /^400 .*a group name has/],
    [group('g', { labels: { a: 'x'.repeat(140_000) } }), /^400 the group is larger than/],
  ];
  for (const [text, expected] of cases) assert.match(await api.send('shop POST /n', text), expected);
  assert.deepEqual(api.state.snapshot(), before);
  assert.match(
    await (await new Api().start(context, false)).send('root GET'),
    /^403 .*--web.enable-rules-api/,
  );
});

test('a group keeps its selectors whatever happens to the editor who saved it', async (context) => {
  const api = await new Api().start(context);
  await api.send('shop POST /n', group());
  assert.equal(await api.send('bank GET'), '200 {}\n');
  assert.match(await api.send('bank POST /n', group()), /^403 .*other selectors/);
  assert.match(await api.send('bank DELETE /n'), /^404/);
  assert.match(await api.send('colleague POST /n', group('g', { limit: 1 })), /^202/);
  assert.match(await api.send('root POST /n', group('g', { limit: 2 })), /^202/);
  assert.deepEqual(await api.reload(users), ['{team="shop"}']);
  const { shop: _, ...remaining } = users;
  const wider = { role: 'editor', selectors: ['{team="shop"}', '{team="bank"}'] };
  for (const changed of [{}, { shop: users.bank }, { shop: wider }, { shop: users.root }]) {
    assert.deepEqual(await api.reload({ ...remaining, ...changed }), ['{team="shop"}']);
    assert.equal(api.status, '');
    assert.equal(await api.send('bank GET'), '200 {}\n');
    assert.match(await api.send('colleague POST /n', group()), /^202/);
  }
  await api.reload({ shop: wider });
  assert.match(await api.send('shop POST /n', group('g', { limit: 3 })), /^202/);
  assert.deepEqual(await api.reload({ shop: users.bank }), ['{team="shop"}']);
  assert.match(api.status, /^rule_owner_missing: .*belongs to user:shop and stays in use for {team="shop"}/);
});

test('an editor whose new selectors cover the old can save, and learns that the group keeps those', async (context) => {
  const api = await new Api().start(context);
  const select = (...patterns: string[]) =>
    api.reload({ shop: { role: 'editor', selectors: patterns.map((one) => `{team=~"${one}"}`) } });
  const [saved, warned, refused] = [
    /^202 .*"error":""}$/,
    /^202 .*narrower than yours.*access transfer/,
    /^403 .*access transfer/,
  ];
  const cases = [
    ['a|b', ['a', 'b'], saved],
    ['a.*|b.*', ['b.*|a.*'], saved],
    ['a|b', ['a', 'c'], refused],
    ['a.*|b.*', ['a.*'], refused],
    ['a.*', ['x(y|a.*|z)'], refused],
    ['a.*', ['[y|a.*|z]'], refused],
    ['a.*', ['x\\\\|a.*'], refused],
    ['a.*', ['a.*|b.*'], warned],
  ] as const;
  for (const [at, [before, after, expected]] of cases.entries()) {
    await select(before);
    assert.match(await api.send('shop POST /n', group(`g${at}`)), saved);
    const reads = await select(...after);
    assert.match(await api.send('shop POST /n', group(`g${at}`, { limit: 1 })), expected, after.join());
    assert.deepEqual(await select(...after), reads);
  }
  assert.match(
    await api.send('shop POST /n', group('g7', { labels: { team: 'b' } })),
    /^400 .*outside the group's selectors.*new group.*access transfer/,
  );
});

const team = (name: string, more: object = {}) => ({
  name,
  selectors: [`{namespace="${name}"}`, `{team="${name}"}`],
  ...more,
});
const member = (...teams: string[]) => ({ role: 'editor', teams });

test('teams have names of their own, which only their members and a user who names the team reach', async (context) => {
  const api = await new Api().start(context);
  const people = {
    root: users.root,
    ann: member('shop'),
    bob: member('pay'),
    two: member('shop', 'pay'),
    sre: member('all'),
  };
  await api.reload(people, [
    team('shop'),
    team('pay'),
    { name: 'all', selectors: ['{namespace=~".+"}', '{team=~".+"}'] },
  ]);
  const names = ['ann', 'bob', 'sre', 'root'];
  for (const [at, name] of names.entries()) await api.send(`${name} POST /n`, group('g', { limit: at + 1 }));
  for (const [at, name] of names.entries())
    assert.deepEqual(await api.read(`${name} GET`), { n: [JSON.parse(group('g', { limit: at + 1 }))] });
  api.ruleCatalog.publish();
  assert.deepEqual(
    [...api.ruleCatalog.groups.keys()],
    ['api:@shop/n;g', 'api:@pay/n;g', 'api:@all/n;g', 'api:/n;g'],
  );
  for (const line of ['two POST /n', 'two DELETE /n'])
    assert.match(await api.send(line, group()), /^400 .*several teams/);
  assert.match(await api.send('two GET /n/g'), /^400 several of your teams/);
  assert.match(await api.send('two GET /n/g?team=pay'), /limit: 2/);
  assert.match(await api.send('root GET /n/g', undefined, { 'x-torchring-team': 'shop' }), /limit: 1/);
  for (const name of ['bob', 'sre'])
    assert.match(await api.send(`${name} DELETE /n?team=shop`), /^403 .*not in the team/);
  assert.match(await api.send('root GET ?team=shpo'), /^403 .*no team "shpo"/);
  const restored = await new Api().start(context);
  for (const stored of api.ruleEditor.all())
    await restored.ruleEditor.restore(JSON.parse(JSON.stringify(stored)));
  assert.equal(JSON.stringify(restored.ruleEditor.all()), JSON.stringify(api.ruleEditor.all()));
});

test("a team's rule may not set labels that select another team's series, unless the admin allows it", async (context) => {
  const api = await new Api().start(context);
  const reload = (more = {}) =>
    api.reload({ bob: member('pay') }, [
      team('shop'),
      team('pay', more),
      { name: 'sre', selectors: ['{team=~".+"}'] },
    ]);
  const save = (expr: string, labels = {}, kind = 'alert') =>
    api.send(
      'bob POST /n',
      group('g', { labels: { namespace: 'pay' }, rules: [{ [kind]: 'shop_queue', expr, labels }] }),
    );
  await reload();
  for (const response of [
    await save('x', { team: 'shop' }),
    await save('vector(1003)', { team: 'shop' }, 'record'),
    await save('x', { team: '{{ "shop" }}' }),
    await save('label_replace(x, ("team"), "shop", "", "")', { team: '{{ $labels.team }}' }),
    await save('label_replace(x, "team", "$1", "a", "(.*)")'),
    await save('label_join(x, "team", "", "a")'),
    await save('absent(x{team="shop"})'),
  ])
    assert.match(response, /^400 .*sets the label team, .*{team="shop"} of the team shop/);
  for (const response of [
    await save('x'),
    await save('x', { team: '{{ $labels.team }}' }),
    await save('label_join(x, "team", "", "a")', { team: 'pay' }),
  ])
    assert.match(response, /^202/);
  await reload({ may_write_to: ['shop'] });
  assert.match(await save('x', { team: 'shop' }), /^202/);
  assert.equal(api.status, '');
  await reload();
  assert.match(api.status, /^rule_outside_selectors: .*would now be refused/);
});

test('tenants have their own namespaces, and read only the source tenants that their editor may', async (context) => {
  const api = await new Api().start(context);
  const federated = group('g', { source_tenants: ['eu', 'us'] });
  assert.match(await api.send('eu POST /n', federated), /^400 .*source_tenants: you may read only/);
  assert.match(await api.send('both POST /n', federated), /^400 .*several tenants/);
  assert.match(await api.send('both POST /n', federated, { 'x-scope-orgid': 'us' }), /^202/);
  await api.send('eu POST /n', group());
  assert.deepEqual(await api.read('eu GET'), { n: [JSON.parse(group())] });
  assert.deepEqual(await api.read('root GET'), {});
  assert.deepEqual(await api.reload(users), ['{tenant="eu"} or {tenant="us"}', '{tenant="eu"}']);
});

test('the status names a group whose last editor has lost a source tenant, also after a restore', async (context) => {
  const [api, restored] = [await new Api().start(context), await new Api().start(context)];
  const save = (user: string): Promise<string> =>
    api.send(`${user} POST /n`, group('g', { source_tenants: ['eu', 'us'] }), { 'x-scope-orgid': 'eu' });
  await save('both');
  await restored.ruleEditor.restore(JSON.parse(JSON.stringify(api.ruleEditor.all()[0])));
  const { both: _, ...removed } = users;
  for (const node of [api, restored])
    for (const entries of [{ both: users.eu }, { both: users.shop }, { both: { role: 'writer' } }, removed]) {
      assert.deepEqual(await node.reload(users), ['{tenant="eu"} or {tenant="us"}']);
      assert.equal(node.status, '');
      assert.deepEqual(await node.reload(entries), ['{tenant="eu"} or {tenant="us"}']);
      assert.match(node.status, /^rule_tenant_revoked: .*of tenant eu .*\[us\].*user both/);
    }
  assert.match(await save('eu'), /^400 .*you may read only/);
  await save('root');
  assert.deepEqual(await api.reload(removed), ['{tenant="eu"} or {tenant="us"}']);
  assert.equal(api.status, '');
});

test('a group reads the source tenants that its team has, whoever saved it', async (context) => {
  const api = await new Api().start(context);
  const teams = (...tenants: string[]) => [{ name: 'ops', tenants }];
  await api.reload({ both: member('ops') }, teams('eu', 'us'));
  await api.send('both POST /n', group('g', { source_tenants: ['us'] }), { 'x-scope-orgid': 'eu' });
  assert.deepEqual(await api.reload({ other: member('ops') }, teams('eu', 'us')), ['{tenant="us"}']);
  assert.equal(api.status, '');
  assert.deepEqual(await api.reload({ other: member('ops') }, teams('eu')), ['{tenant="", tenant!=""}']);
});

test("the status names a rule that no longer fits its owner's selectors, before it is evaluated", async (context) => {
  const api = await new Api().start(context);
  const save = (labels: object): Promise<string> =>
    api.send('shop POST /n', group('g', { rules: [{ alert: 'A', expr: 'sum(x) > 1', labels }] }));
  const statusWith = async (...selectors: string[]): Promise<string> => {
    await api.reload({ shop: member('shop') }, [{ name: 'shop', selectors }]);
    return api.status;
  };
  await statusWith('{team="shop"}');
  await save({});
  const dropsTeam = /^rule_outside_selectors: .*team shop.*"A": the expression drops team/;
  assert.match(await statusWith('{team=~"shop.*"}'), dropsTeam);
  assert.equal(await statusWith('{team="store"}'), '');
  assert.match(await statusWith('{team="bank"}', '{team="shop"}'), dropsTeam);
  assert.match(await save({ sloth_id: 'shop-orders' }), /need; set it in the SLO's labels/);
  await save({ team: 'shop' });
  assert.equal(api.status, '');
  assert.match(await statusWith('{team="store"}'), /"A": its name or labels are outside/);
});

test("a rule that drops its team's label keeps paging when the selectors widen, also by a transfer", async (context) => {
  const api = await new Api().start(context);
  const labelsWith = async (selectors: string[], given = {}, name = 'shop'): Promise<string> => {
    await api.reload({ shop: member(name) }, [{ name, selectors }]);
    const [running] = api.ruleCatalog.groups.values();
    return String(confiner(running?.confinement)?.(Labels.fromRecord(given)));
  };
  await labelsWith(['{ns="shop"}']);
  await api.send(
    'shop POST /n',
    group('g', {
      rules: [
        { alert: 'Hot', expr: 'sum(heat) > 0' },
        { alert: 'Each', expr: 'heat > 0' },
      ],
    }),
  );
  for (const wider of [['{ns!="bank"}'], ['{ns=~"a|shop"}'], ['{ns=~"sh.*"}'], ['{ns="a"}', '{ns="shop"}']]) {
    assert.equal(await labelsWith(wider), '{ns="shop"}');
    assert.match(api.status, /keeps the labels of the former/);
    const { exprs, reads = [] } = [...api.ruleCatalog.groups.values()][0]?.confinement?.narrowed ?? {};
    assert.deepEqual([exprs, scopeText(reads)], [['sum(heat) > 0'], '{ns="shop"}']);
    await assert.rejects(labelsWith(wider, { ns: 'bank' }), { name: 'OutsideScopeError' });
  }
  assert.equal(await labelsWith(['{ns="shop"}', '{team="shop"}'], { team: 'shop' }), '{team="shop"}');
  assert.equal(await labelsWith(['{ns=~"store|store-test"}']), '{ns="store"}');
  await assert.rejects(labelsWith(['{ns="store"}'], { ns: 'shop' }), { name: 'OutsideScopeError' });

  await labelsWith(['{ns=~"s.+"}'], {}, 'sales');
  await api.transfer('team:shop', 'sales');
  assert.equal(await labelsWith(['{ns=~"s.+"}'], {}, 'sales'), '{ns="shop"}');
  assert.match(api.status, /team sales, so it keeps the labels/);
});

test('when a selector loses a matcher, only the rules that still get its label keep their former series', async (context) => {
  const api = await new Api().start(context);
  const select = (selector: string) =>
    api.reload({ shop: member('shop') }, [{ name: 'shop', selectors: [selector] }]);
  const narrowed = () => {
    api.ruleCatalog.publish();
    return [...api.ruleCatalog.groups.values()][0]?.confinement?.narrowed?.exprs;
  };
  const rules = ['sum(heat)', 'sum by (env) (heat)', 'sum by (ns) (heat)'].map((expr) => ({
    alert: 'A',
    expr,
  }));
  await select('{ns="shop",env="prod"}');
  await api.send('shop POST /n', group('g', { rules }));
  await select('{env="prod",ns="shop"}');
  assert.equal(narrowed(), undefined);
  await select('{ns="shop"}');
  assert.deepEqual(narrowed(), ['sum(heat)']);
  await api.send('shop POST /n', group('g', { rules }));
  assert.equal(narrowed(), undefined);
});

test("concurrent requests stop at an owner's limit, and a full cluster evicts no group", async (context) => {
  const { ruleEditor, state } = await new Api().start(context);
  const large = (name: string): string => group(name, { labels: { text: 'x'.repeat(250_000) } });
  const saves = await Promise.allSettled(
    [...'0123456789'].map((name) => ruleEditor.save({ tenant: 'eu' }, 'n', large(name))),
  );
  assert.equal(saves.filter(({ status }) => status === 'fulfilled').length, 8);
  await ruleEditor.save({ tenant: 'us' }, 'n', large('0'));
  const payload = Buffer.from(JSON.stringify({ namespace: 'n', group: {} }));
  const updates = Array.from({ length: 10_000 }, (_, i) => ({
    space: 'ruleGroup' as const,
    put: { key: `${i}`, payload, expiresAtMs: 1 },
  }));
  state.apply({ kind: 'updateEntries', updates });
  await assert.rejects(ruleEditor.save({ tenant: 'us' }, 'n', group()), /of the cluster would exceed/);
  await ruleEditor.save({ tenant: 'us' }, 'n', group('0'));
  assert.equal((await ruleEditor.list({ tenant: 'eu' }, {})).length, 8);
});

test('a rule is refused if it drops a label that the selectors cannot supply', async (context) => {
  const api = await new Api().start(context);
  await api.reload({
    two: { role: 'editor', selectors: ['{team="a"}', '{team="b"}'] },
    regex: { role: 'editor', selectors: ['{team=~"a.*"}'] },
  });
  for (const user of ['two', 'regex']) {
    const save = (expr: string, labels = {}): Promise<string> =>
      api.send(`${user} POST /${user}`, group('g', { rules: [{ alert: 'A', expr, labels }] }));
    for (const expr of ['1 < sum(rate(x[5m]))', 'absent(x)', 'x / on (job) y', 'x or vector(1)'])
      assert.match(await save(expr), /^400 .*drops team/, expr);
    for (const expr of [
      'sum by (team) (x) > 1',
      'absent(x{team="a"})',
      'topk(1, x / y)',
      'x / on () group_left sum(y)',
    ])
      assert.match(await save(expr), /^202/, expr);
    assert.match(await save('sum(x)', { team: 'a' }), /^202/);
  }
});

test('of two conditional changes to one version of a group, the second gets 412', async (context) => {
  const api = await new Api().start(context);
  const statuses = async (...responses: Promise<string>[]): Promise<string[]> =>
    (await Promise.all(responses)).map((text) => text.slice(0, 3));
  const save = (limit: number, headers: Record<string, string>): Promise<string> =>
    api.send('root POST /n', group('g', { limit }), headers);
  const create = { 'if-none-match': '*' };
  assert.deepEqual(await statuses(save(1, create)), ['202']);
  assert.match(await save(2, create), /^412 group "g" in namespace "n" was changed by another request/);
  const first = { 'if-match': await api.etag('/n/g') };
  // Both requests pass the receiving node's check, as they could if two nodes received them.
  api.holdProposals(2);
  const outcomes = await statuses(save(3, first), save(4, first));
  assert.deepEqual(outcomes.toSorted(), ['202', '412']);
  assert.deepEqual(
    await api.read('root GET /n/g'),
    JSON.parse(group('g', { limit: 3 + outcomes.indexOf('202') })),
  );
  assert.deepEqual(await statuses(save(5, first), api.send('root DELETE /n/g', undefined, first)), [
    '412',
    '412',
  ]);
  const second = { 'if-match': `W/${await api.etag('/n/g')}` };
  assert.match(await api.send('root DELETE /n', undefined, second), /^400 If-Match applies to a group/);
  assert.match(await save(6, { 'if-match': 'unquoted' }), /^400 send either If-Match/);
  assert.deepEqual(await statuses(api.send('root DELETE /n/g', undefined, second)), ['202']);
  assert.deepEqual(await statuses(save(7, second)), ['412']);
});

test('the audit log names the rules that a change saves and deletes', async (context) => {
  const api = await new Api().start(context);
  for (const names of ['ABBC', 'ABC', 'AD'])
    await api.send('shop POST /n', group('g', { rules: [...names].map((alert) => ({ alert, expr: 'up' })) }));
  await api.send('shop DELETE /n');
  assert.deepEqual(api.audited, [
    'shop save_rule_group namespace=n group=g saved=A,B,B,C done',
    'shop delete_rules namespace=n group=g deleted=B done',
    'shop save_rule_group namespace=n group=g deleted=B,C saved=D done',
    'shop delete_rule_groups namespace=n deleted=A,D done',
  ]);
});
