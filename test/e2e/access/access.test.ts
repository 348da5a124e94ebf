/** Roles, selectors, tenants and the audit log on two real nodes. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { waitMs } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';
import { type Headers, type LabelSet, otlp, postJson, send, silence, silences } from './requests.ts';
import { declaredRoutes } from './routes.ts';
import { accessFile, as, securedCluster, tokenOf, users } from './secured_cluster.ts';

const nowSeconds = Math.floor(Date.now() / 1000);

function write(node: TestNode, headers: Headers, series: readonly LabelSet[], path = '/api/v1/write') {
  const builder = new WriteBatchBuilder();
  for (const [at, record] of series.entries()) {
    const labels = Labels.fromRecord(record);
    for (let ago = 1_800; ago >= 0; ago -= 60)
      builder.add(labels, (nowSeconds - ago) * 1000, (1_800 - ago) * (at + 1));
  }
  const body = encodeRemoteWrite(builder.finish());
  return send(node, path, { ...headers, 'content-type': 'application/x-protobuf' }, { method: 'POST', body });
}

async function labelsOf(node: TestNode, headers: Headers, query: string, prefix = ''): Promise<LabelSet[]> {
  const { status, text } = await send(
    node,
    `${prefix}/api/v1/query?${new URLSearchParams({ query })}`,
    headers,
  );
  assert.equal(status, 200, text);
  return JSON.parse(text).data.result.map(({ metric }: { metric: LabelSet }) => metric);
}

test('access control on a cluster', async (context) => {
  const { nodes, members } = await securedCluster(context);
  await context.test('every route needs the role that it declares', () => checkRoles(members[0]));
  await context.test("a restricted user's responses do not depend on other series", () =>
    checkIsolation(members),
  );
  await context.test('a restricted writer cannot write outside their selectors', () =>
    checkWrites(members[0]),
  );
  await context.test('tenants are a label that headers set and restrict', () => checkTenants(members));
  await context.test('a restricted responder changes only silences within their selectors', () =>
    checkSilences(members[0]),
  );
  await context.test('the CLI and backups work with a token', () => checkCommands(nodes, members[0]));
  await context.test('a reload removes a token, unless the file is invalid', () =>
    checkReload(nodes, members[0]),
  );
  await context.test('the audit log of any node has all changes', () => checkAudit(members));
  await context.test('what a node cannot confirm without a quorum has a warning', () =>
    checkWarnings(members),
  );
});

async function checkRoles(node: TestNode): Promise<void> {
  const lacking = {
    viewer: 'sender',
    responder: 'reader',
    editor: 'oncall',
    writer: 'oncall',
    admin: 'oncall',
  };
  for (const { listener, method, url, access } of await declaredRoutes()) {
    if (listener !== 'main' || access === undefined || access.role === 'anyone') continue;
    if (!['GET', 'POST', 'PUT', 'DELETE'].includes(method)) continue;
    const path = url.replace(/:\w+|\*/, 'x');
    const statusFor = async (headers: Headers) => (await send(node, path, headers, { method })).status;
    assert.deepEqual([await statusFor({}), await statusFor(as('unknown'))], [401, 401], url);
    const denied = await send(node, path, as(lacking[access.role]), { method });
    assert.deepEqual(
      denied,
      { status: 403, text: `user ${lacking[access.role]} lacks the role ${access.role}\n` },
      url,
    );
    if (!access.isScoped) assert.equal(await statusFor(as('shop')), 403, url);
  }
  for (const path of ['/-/healthy', '/-/ready']) assert.equal((await send(node, path, {})).status, 200);
  const asPassword = { authorization: `Basic ${btoa(`any:${tokenOf('reader')}`)}` };
  assert.equal((await send(node, '/api/v1/status/config', asPassword)).status, 200);
}

const queries = fc.tuple(
  fc.constantFrom(
    '$',
    'sum by (namespace) (rate($[5m]))',
    'count($)',
    'topk(3, $)',
    'absent($)',
    '$ / on (job) $',
    'max_over_time($[10m:1m])',
    'sum_over_time($[20m])',
    'info($)',
  ),
  fc.constantFrom(
    'loaves',
    '{job="bakery"}',
    'loaves{namespace!="shop"}',
    '{namespace="bank"}',
    '{__name__=~".+"}',
    'secrets',
  ),
);

async function checkIsolation([first, second]: [TestNode, TestNode]): Promise<void> {
  const series = (labels: LabelSet, name = 'loaves') =>
    Array.from({ length: 12 }, (_, i) => ({ __name__: name, job: 'bakery', instance: String(i), ...labels }));
  const own = [
    series({ namespace: 'shop' }),
    series({ team: 'shop' }),
    series({ namespace: 'shop', team: 'shop' }),
  ].flat();
  assert.equal((await write(first, as('sender'), own)).status, 204);
  const alert = (labels: LabelSet) =>
    postJson(first, '/alertmanager/api/v2/alerts', as('sender'), [{ labels }]);
  assert.equal((await alert({ alertname: 'Own', team: 'shop' })).status, 200);

  // These report the node's own progress, or never end.
  const changing = /runtimeinfo|status\/usage|notifications\/live|alerts\/delivery/;
  const routes = (await declaredRoutes()).filter(
    ({ listener, method, url, access }) =>
      listener === 'main' &&
      method === 'GET' &&
      access?.role === 'viewer' &&
      access.isScoped &&
      !changing.test(url),
  );
  const cases = fc.tuple(queries, fc.constantFrom('namespace', '__name__', 'vault'), fc.boolean());
  const requests: { node: typeof first; path: string }[] = [];
  for (const [seed, { url }] of routes.entries()) {
    const numRuns = /query(_range)?$/.test(url) ? 25 : 4;
    for (const [[shape, selector], label, flag] of await fc.sample(cases, { seed, numRuns })) {
      const times = {
        time: `${nowSeconds}`,
        start: `${nowSeconds - 1_800}`,
        end: `${nowSeconds}`,
        step: '60',
      };
      const params = new URLSearchParams({ query: shape.replaceAll('$', selector), ...times });
      if (flag || /series|federate/.test(url)) params.set('match[]', selector);
      requests.push({ node: flag ? first : second, path: `${url.replace(/:\w+|\*/, label)}?${params}` });
    }
  }
  const responses = async (user: string) => {
    const all = [];
    for (const { node, path } of requests) all.push({ path, ...(await send(node, path, as(user))) });
    return all;
  };
  const before = await responses('shop');
  assert.equal((await labelsOf(second, as('shop'), 'loaves')).length, 36);

  const others = [
    series({ namespace: 'bank', vault: 'gold' }),
    series({ vault: 'silver' }, 'secrets'),
  ].flat();
  assert.equal((await write(second, as('sender'), others)).status, 204);
  assert.equal((await alert({ alertname: 'Foreign', vault: 'gold' })).status, 200);
  assert.equal((await postJson(first, silences, as('oncall'), silence({ vault: 'gold' }))).status, 200);
  // This also fills the result cache with all series.
  assert.ok((await responses('reader')).filter(({ text }) => text.includes('gold')).length > 20);
  assert.deepEqual(await responses('shop'), before);

  const { text } = await send(first, '/api/v1/query?query=count(loaves)&stats=all&explain=true', as('shop'));
  assert.equal(JSON.parse(text).data.stats.samples.totalQueryableSamples, 36);
  const read = await send(first, '/api/v1/status/tsdb', as('shop'));
  assert.equal(JSON.parse(read.text).data.headStats.numSeries, 36);
}

async function checkWrites(node: TestNode): Promise<void> {
  const sender = as('shop-sender');
  const mixed = await write(node, sender, [
    { __name__: 'sent', namespace: 'shop' },
    { __name__: 'sent', namespace: 'bank' },
  ]);
  assert.equal(mixed.status, 400);
  assert.match(mixed.text, /outside your selectors \{namespace="shop"\}.*bank/);
  assert.equal(
    (await postJson(node, '/otlp/v1/metrics', sender, otlp('sent', { namespace: 'bank' }))).status,
    400,
  );
  assert.deepEqual(await labelsOf(node, as('reader'), 'sent'), [{ __name__: 'sent', namespace: 'shop' }]);
  await checkTargetInfo(node);

  const push = async (path: string) =>
    (
      await send(node, `/pushgateway/metrics/job/j${path}`, sender, {
        method: 'PUT',
        body: 'pushed{namespace="shop"} 1\n',
      })
    ).status;
  assert.deepEqual(
    [await push(''), await push('/namespace/bank'), await push('/namespace/shop')],
    [403, 403, 200],
  );
  assert.equal(
    (await postJson(node, '/alertmanager/api/v2/alerts', sender, [{ labels: { a: 'b' } }])).status,
    403,
  );
}

async function checkTargetInfo(node: TestNode): Promise<void> {
  const exported = (resource: LabelSet) =>
    postJson(node, '/otlp/v1/metrics', as('shop-sender'), otlp('exported', { namespace: 'shop' }, resource));
  assert.equal((await exported({ 'service.name': 'cart', os: 'linux' })).status, 200);
  const foreign = await exported({ 'service.name': 'till', namespace: 'bank' });
  assert.equal(foreign.status, 200);
  assert.match(foreign.text, /target_info is outside the writer's selectors/);
  assert.equal((await labelsOf(node, as('shop'), 'exported')).length, 2);
  assert.deepEqual(await labelsOf(node, as('reader'), 'target_info{job=~"cart|till"}'), [
    { __name__: 'target_info', job: 'cart', namespace: 'shop', os: 'linux' },
  ]);
}

async function checkTenants([first, second]: [TestNode, TestNode]): Promise<void> {
  const sent = [{ __name__: 'visits', instance: 'web', tenant: 'forged' }];
  const mimir = (user: string, tenant: string) => ({ ...as(user), 'x-scope-orgid': tenant });
  assert.equal((await write(first, as('eu-sender'), sent)).status, 204);
  assert.equal((await write(first, mimir('sender', 'us'), sent, '/api/v1/push')).status, 204);
  assert.equal(
    (await write(first, { ...as('sender'), 'thanos-tenant': 'asia' }, sent, '/api/v1/receive')).status,
    204,
  );
  assert.equal(
    (await postJson(first, '/otlp/v1/metrics', mimir('sender', 'otel'), otlp('visits', {}))).status,
    200,
  );
  assert.equal((await write(first, mimir('eu-sender', 'us'), sent)).status, 403);

  const tenants = async (headers: Headers) =>
    (await labelsOf(second, headers, 'visits', '/prometheus')).map((labels) => labels['tenant']).sort();
  assert.deepEqual(await tenants(as('root')), ['asia', 'eu', 'otel', 'us']);
  assert.deepEqual(await tenants(as('eu-reader')), ['eu']);
  assert.deepEqual(await tenants(mimir('root', 'us|asia')), ['asia', 'us']);
  assert.equal((await send(second, '/api/v1/labels', mimir('eu-reader', 'us'))).status, 403);
  const activity = await send(first, '/api/v1/status/queries', as('reader'));
  assert.match(activity.text, /"source":"(shop|reader) from 127\.0\.0\.1"/);
}

async function checkSilences(node: TestNode): Promise<void> {
  const post = (user: string, body: unknown) => postJson(node, silences, as(user), body);
  for (const matchers of [{ alertname: 'Any' }, { namespace: 'shop|bank' }])
    assert.equal((await post('shop', silence(matchers))).status, 403);
  const own = JSON.parse((await post('shop', silence({ team: 'shop', alertname: 'Own' }))).text).silenceID;
  const foreign = JSON.parse((await post('oncall', silence({ team: 'bank' }))).text).silenceID;
  assert.equal((await post('shop', silence({ team: 'shop' }, { id: foreign }))).status, 404);
  const listed = JSON.parse((await send(node, silences, as('shop'))).text);
  assert.partialDeepStrictEqual([listed.length, ...listed], [1, { id: own, createdBy: 'shop' }]);
  const expire = async (id: string) =>
    (await send(node, `/alertmanager/api/v2/silence/${id}`, as('shop'), { method: 'DELETE' })).status;
  assert.deepEqual([await expire(foreign), await expire(own)], [404, 200]);
}

function checkCommands(nodes: TestNodes, node: TestNode): void {
  const credentials = nodes.file('client.yml', `authorization: {credentials: ${tokenOf('root')}}`);
  const run = (...words: string[]) =>
    execFileSync(
      process.execPath,
      [currentProgram, ...words, `--url=${node.url}`, `--http.config.file=${credentials}`],
      {
        encoding: 'utf8',
        timeout: waitMs,
        stdio: 'pipe',
      },
    );
  assert.match(run('query', 'explain', 'visits'), /visits/);
  nodes.file('client.yml', `authorization: {credentials: ${tokenOf('reader')}}`);
  assert.throws(() => run('cluster', 'drain', 'n1'), /permission denied: user reader lacks the role admin\n/);
  nodes.file('client.yml', `authorization: {credentials: ${tokenOf('root')}}`);
  run('backup', join(nodes.directory, 'backup'));
  run('restore', join(nodes.directory, 'backup'));
}

async function checkReload(nodes: TestNodes, node: TestNode): Promise<void> {
  const statuses = () =>
    Promise.all([as('reader'), {}].map(async (user) => (await send(node, '/api/v1/labels', user)).status));
  nodes.file('access.yml', 'anonymous: admin\nusers: [{name: x}]');
  assert.equal((await node.post('/-/reload')).status, 500);
  assert.equal((await node.post('/api/v1/cluster/reload')).status, 200);
  assert.deepEqual(await statuses(), [200, 401]);
  nodes.file('access.yml', accessFile({ root: users.root }));
  assert.equal((await node.post('/-/reload')).status, 200);
  assert.deepEqual(await statuses(), [401, 401]);
}

async function checkAudit([first, second]: [TestNode, TestNode]): Promise<void> {
  for (const confirm of [false, true])
    assert.equal((await first.post(`/api/v1/cluster/recover?confirm=${confirm}`)).status, 400);
  assert.equal((await first.post('/api/v1/admin/tsdb/delete_series?match[]=secrets')).status, 204);
  let entries: string[] = [];
  await second.waitFor('the entry of the deletion', async () => {
    const { data } = JSON.parse((await send(second, '/api/v1/access/audit', as('root'))).text);
    entries = data.map((entry: LabelSet) => `${entry['user']} ${entry['action']} ${entry['outcome']}`);
    return data[0]?.subject === 'match[]=secrets';
  });
  const expected = [
    'root delete_series done',
    'root reload done',
    'root reload failed',
    'root reload_cluster failed',
    'root plan_recovery failed',
    'root recover failed',
    'root restore_or_import done',
    'shop set_silence done',
    'shop expire_silence done',
    'oncall drain denied',
  ];
  assert.deepEqual(
    expected.filter((entry) => !entries.includes(entry)),
    [],
  );
  assert.deepEqual(
    [first, second].flatMap((node) => node.logLines().filter((line) => line.includes('-token'))),
    [],
  );
}

async function checkWarnings([first, second]: [TestNode, TestNode]): Promise<void> {
  const body = new URLSearchParams({ secret: tokenOf('root') });
  const warned = async () => {
    const login = await fetch(`${first.url}/api/v1/access/login`, { method: 'POST', body });
    const headers = { cookie: login.headers.getSetCookie()[0]?.split(';')[0] ?? '' };
    const responses = await Promise.all([
      fetch(`${first.url}/api/v1/access/audit`, { headers: as('root') }),
      fetch(`${first.url}/pushgateway/api/v1/metrics`, { headers: as('root') }),
      fetch(`${first.url}/api/v1/access/logout`, { method: 'POST', headers }),
    ]);
    return responses.map((response) => (response.ok ? response.headers.has('warning') : response.status));
  };
  assert.deepEqual(await warned(), [false, false, false]);
  await second.kill();
  await first.waitFor('no quorum', async () => (await first.view()).frozen);
  assert.deepEqual(await warned(), [true, true, true]);
}
