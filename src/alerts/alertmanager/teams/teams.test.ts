import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import { CodedError, Registry, seededRandom, silentLogger, systemClock } from '../../../lib/base/index.ts';
import { Labels, MatchType } from '../../../lib/model/index.ts';
import { parseAlertmanagerConfig } from '../config.ts';
import { createAlertmanagerMetrics } from '../metrics.ts';
import { Notifiers } from '../notifiers/notifiers.ts';
import { teamHosts } from '../notifiers/team_guard.ts';
import { Timeline } from '../testing/timeline.ts';
import { withAdditions } from '../whole_config.ts';
import { allowedFields } from './allowed_fields.ts';
import { additionOf, decodeTeamConfig, type TeamConfig } from './team_config.ts';
import { parseTeamConfig } from './validation.ts';

const hook = 'webhook_configs: [{url: "http://127.0.0.1:1/"}]';
const file = parseAlertmanagerConfig(
  `global: {http_config: {bearer_token: of-the-node}}
route: {receiver: main, group_wait: 1s, group_interval: 10s}
receivers: [{name: main, ${hook}}]`,
  { file: 'alertmanager.yml' },
);

const text = (integrations = hook, route = ''): string =>
  `route: {receiver: r, ${route}}\nreceivers:\n- {name: r, ${integrations}}\n`;
const parse = (config: string, replaced?: TeamConfig, templates = {}): TeamConfig =>
  parseTeamConfig({ config, templates }, replaced, teamHosts(['127.0.0.1', 'localhost']));
const scope = [[{ type: MatchType.Equal, name: 'team', value: 'shop' }]];
const merged = (team: TeamConfig, isExclusive = false) =>
  withAdditions(file, [additionOf(team, { id: 'shop', scope, isExclusive })]);
const alert = (id: string, team: string) => ({ id, labels: { team } });

test('a team gets and inhibits only its own alerts, and the main route is unaffected unless the admin says so', () => {
  const team = parse(`${text()}inhibit_rules:
- {source_matchers: [id=a], target_matchers: ['id=~"b|c"']}
- {source_matchers: [id=c], target_matchers: [id=a]}`);
  for (const [isExclusive, ofMain] of [
    [false, '+a +b +c'],
    [true, '+c'],
  ] as const) {
    const timeline = new Timeline(merged(team, isExclusive));
    timeline.push(alert('a', 'shop'), alert('b', 'shop'), alert('c', 'bank'));
    assert.deepEqual(timeline.pass(30_000).sort(), [
      `main first notification: ${ofMain}`,
      'shop/r first notification: +a',
    ]);
  }
});

test('an alert reaches each team whose selectors match it once', () => {
  const byRegex = [{ type: MatchType.Regexp, name: 'team', value: 's.*' }];
  const scopes = { equal: scope, regex: [byRegex], both: [...scope, byRegex] };
  const added = Object.entries(scopes).map(([id, own]) =>
    additionOf(parse(text()), { id, scope: own, isExclusive: true }),
  );
  const { leader } = new Timeline(withAdditions(file, added));
  assert.deepEqual(
    ['shop', 'sales', 'bank'].map((team) => leader.receiversOf(Labels.fromRecord({ team })).sort().join()),
    ['both/r,equal/r,regex/r', 'both/r,regex/r', 'main'],
  );
});

test('taking over a firing alert resolves nothing, and editing matchers, URLs and the order pages nothing again', () => {
  const timeline = new Timeline(file);
  const pass = () => timeline.pass(400_000, () => timeline.push(alert('a', 'shop'), alert('c', 'bank')));
  pass();
  let team = parse(text(hook, 'routes: [{matchers: [id=a]}]'));
  timeline.step({ kind: 'config', config: merged(team, true) });
  assert.deepEqual(pass(), ['shop/r first notification: +a']);
  for (const routes of [
    '{matchers: [id=x]}, {matchers: [id=a]}',
    '{matchers: [id=~a|b]}, {matchers: [id=x]}',
  ]) {
    team = parse(text(hook.replace(':1/', ':1/new'), `routes: [${routes}]`), team);
    timeline.step({ kind: 'config', config: merged(team, true) });
    assert.deepEqual(pass(), []);
  }
});

test('a refusal names the line and the field', () => {
  const http = (settings: string) => text(hook.replace('}', `, http_config: {${settings}}}`));
  const aliases = Array.from({ length: 30 }, (_, i) => `&a${i + 1} [*a${i}, *a${i}]`);
  for (const [config, expected] of [
    [
      text('webhook_configs: [{url_file: a}]'),
      /:3: receivers\[0\].webhook_configs\[0\].url_file: a team cannot/,
    ],
    [text('sns_configs: [{}]'), /sns_configs: a team cannot/],
    [http('proxy_from_environment: true'), /a team cannot/],
    [http('<<: {tls_config: {key_file: a}}'), /key_file: a team cannot/],
    [http('http_headers: {A: {files: [a]}}'), /files: a team cannot/],
    [http('bearer_token: <secret>'), /enter the secret itself/],
    [text('email_configs: [{to: a@b}]'), /:3: .*no global SMTP smarthost/],
    [text(hook.replace('127.0.0.1', 'other.test')), /:3: .*other.test, port 1, is not allowed/],
    [text(hook.replace('127.0.0.1', '{{.Status}}')), /cannot be a template/],
    [text(hook.replace(':1/', ':1/{{ nope }}')), /"nope" not defined/],
    [text(hook, 'repeat_interval: 1s'), /:1: route.repeat_interval: it must be at least 1m/],
    [text(hook, `routes: [${'{},'.repeat(100)}]`), /100 routes, got 101/],
    [`templates: [&a0 x, ${aliases}]`, /more than 65536 characters/],
    ['', /no routes/],
  ] as const)
    assert.throws(() => parse(config), expected);
  assert.throws(() => parse(text(), undefined, { '../a': '' }), /without a directory/);
  assert.throws(() => parse(text(), undefined, { a: '{{' }), /template_files: template: a:1/);
});

test('property: any document is refused with a reason, or survives being read and saved again', async () => {
  const base = { route: { receiver: 'r' }, receivers: [{ name: 'r' }] };
  const withPayload = (payload: unknown) => ({
    receivers: [{ name: 'r', webhook_configs: [{ url: 'http://localhost/', payload }] }],
  });
  const parts = fc.oneof(
    fc.dictionary(fc.constantFrom(...Object.keys(allowedFields)), fc.jsonValue(), { maxKeys: 1 }),
    fc.jsonValue().map(withPayload),
  );
  const check = (part: object): void => {
    let first: TeamConfig;
    try {
      first = parse(JSON.stringify({ ...base, ...part }));
    } catch (error) {
      assert.ok(error instanceof CodedError, String(error));
      return;
    }
    assert.deepEqual(parse(JSON.stringify(first.config), first), first);
  };
  await fc.assert(fc.property(parts, check), { seed: 1, numRuns: 60 });
});

test('a placeholder keeps its secret wherever the receiver moves, but not in another field or for another destination', () => {
  const stored = parse(
    text(
      `webhook_configs: [{url: "http://localhost/hush1"}, {url: "http://localhost/hush2"}], pagerduty_configs: [{url: "http://localhost/pd", routing_key: hush3}]`,
    ),
  );
  const shown = JSON.stringify(stored.config);
  assert.doesNotMatch(shown, /hush/);
  const [, second, key] = Object.keys(stored.secrets);
  const edited = parse(text(`webhook_configs: [{url: "${second}"}]`), stored);
  assert.equal(decodeTeamConfig(edited).receivers[0]?.webhookConfigs?.[0]?.url, 'http://localhost/hush2');
  assert.doesNotMatch(JSON.stringify(edited), /hush[13]/);
  assert.throws(() => parse(shown.replace('/pd', '/mine'), stored), /enter its secrets again/);
  assert.throws(
    () => parse(shown.replace('/pd"', `/pd","client":"${key}"`), stored),
    /not a stored secret of this field/,
  );
});

async function listen(context: TestContext, listener: RequestListener): Promise<number> {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

const depsFor = (hosts: string[], clock = systemClock) => ({
  clock,
  random: seededRandom(1),
  log: silentLogger,
  externalUrl: '',
  teamHosts: teamHosts(hosts),
});

/** Resolves with the error of one attempt, or with "sent". */
async function send(integrations: string, hosts: string[], alerts = 1, clock = systemClock): Promise<string> {
  const config = merged(parse(text(integrations)), true);
  const timeline = new Timeline(config);
  timeline.push(...Array.from({ length: alerts }, (_, i) => alert(`${i}`, 'shop')));
  timeline.pass(6_000);
  const notifiers = new Notifiers(config, depsFor(hosts, clock));
  const { request } = timeline.deliveries[0] ?? assert.fail('nothing was routed');
  return notifiers
    .attempt(request, new AbortController().signal, {})
    .then(() => 'sent', String)
    .finally(() => notifiers.close());
}

test('only allowed hosts are reached, also after DNS and redirects, and without credentials of the node', async (context) => {
  const credentials: unknown[] = [];
  const port = await listen(context, (request, response) => {
    credentials.push(request.headers.authorization);
    response.end();
  });
  const front = await listen(context, (_, response) =>
    response.writeHead(307, { location: `http://127.0.0.1:${port}/` }).end(),
  );
  const to = (host: string) => `webhook_configs: [{url: "http://${host}/"}]`;
  const mail = (host: string) => `email_configs: [{to: a@b, from: a@b, smarthost: "${host}"}]`;
  for (const kind of [to, mail]) {
    assert.match(await send(kind(`127.0.0.1:${port}`), ['*']), /is not allowed/);
    assert.match(await send(kind(`localhost:${port}`), ['localhost']), /resolves to the internal address/);
  }
  assert.match(
    await send(to(`127.0.0.1:${front}`), [`127.0.0.1:${front}`]),
    RegExp(`port ${port}, is not allowed`),
  );
  assert.deepEqual(credentials, []);
  assert.equal(await send(to(`localhost:${front}`), ['localhost', '127.0.0.0/24']), 'sent');
  assert.deepEqual(credentials, [undefined]);
});

test('an error does not repeat the secrets that a service echoes', async (context) => {
  const port = await listen(context, ({ url, headers }, response) =>
    response.writeHead(404).end(`Cannot POST ${url} as ${headers.authorization}`),
  );
  const settings = `url: "http://127.0.0.1:${port}/a/hush", http_config: {basic_auth: {username: me, password: hunter2}}`;
  assert.match(
    await send(`webhook_configs: [{${settings}}]`, ['127.0.0.1']),
    /404: Cannot POST <secret> as Basic <secret>$/,
  );
});

test("a team's notifications are counted apart from those that the admin is paged on", async (context) => {
  const port = await listen(context, ({ url }, response) => response.writeHead(Number(url?.slice(1))).end());
  const hooks = [200, 403, 404].map((status) => `{url: "http://127.0.0.1:${port}/${status}"}`);
  const config = merged(parse(text(`webhook_configs: [${hooks}]`)), true);
  const timeline = new Timeline(config);
  timeline.push(alert('a', 'shop'));
  timeline.pass(6_000);
  const registry = new Registry();
  const notifiers = new Notifiers(config, {
    ...depsFor(['127.0.0.1']),
    metrics: createAlertmanagerMetrics(registry),
  });
  context.after(() => notifiers.close());
  for (const { request } of timeline.deliveries)
    await notifiers.notify({ ...request, deadlineMs: Date.now() + 60_000 }, new AbortController().signal);
  assert.deepEqual((await registry.metrics()).match(/^\w\S+ [1-9].*/gm), [
    'torchring_alertmanager_team_notifications_total{outcome="delivered"} 1',
    'torchring_alertmanager_team_notifications_total{outcome="failed"} 2',
  ]);
});

test('templates share a limit of CPU time and of output, beyond which a plain message is sent', async (context) => {
  let received: string[] = [];
  const port = await listen(context, async (request, response) => {
    received = JSON.parse(Buffer.concat(await request.toArray()).toString());
    response.end();
  });
  const used = { wallMs: 0, user: 0, system: 0 };
  let cpuStepMs = 0;
  context.mock.method(process, 'threadCpuUsage', () => {
    used.user += 1000 * cpuStepMs;
    return used;
  });
  const busyClock = { ...systemClock, monotonicMs: () => (used.wallMs += 10) };
  const expand = async (templates: string[], alerts = 1, clock = systemClock) => {
    const payload = JSON.stringify([...templates.map((one, i) => i + one), '{{ .Status }}']);
    const hook = `webhook_configs: [{url: "http://127.0.0.1:${port}", payload: ${payload}}]`;
    assert.equal(await send(hook, ['127.0.0.1'], alerts, clock), 'sent');
    assert.equal(received.pop(), 'firing');
    return String(received.at(-1));
  };
  const loops = Array(3).fill('{{ range 200 }}{{ end }}');
  assert.equal(await expand(loops, 1, busyClock), '2');
  assert.match(await expand(['{{ template "email.default.html" . }}'], 2_000), /Firing \(2000\)/);
  assert.match(
    await expand(Array(5).fill(`{{ range 1000 }}${'x'.repeat(1000)}{{ end }}`), 12),
    /^\[FIRING\].*12 firing.*and 2 more.*output exceeds/s,
  );
  assert.match(
    await expand([`{{ match "(a?){1000}" "${'a'.repeat(3000)}" }}`]),
    /regular expression is too large/,
  );
  cpuStepMs = 1;
  assert.match(await expand(loops, 1, busyClock), /plain message.*take more than 1000 ms/);
});
