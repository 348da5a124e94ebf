/** One team fills each shared pool of two real nodes, and the others are still served. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { until, waitMs } from '../../../src/lib/base/testing/until.ts';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';
import {
  type Headers,
  type LabelSet,
  postJson,
  send,
  silence,
  silences,
  stalledQuery,
  stallingConfig,
  writeHelp,
  writeMetric,
} from './requests.ts';
import { as, securedCluster, tokenOf } from './secured_cluster.ts';

type Members = [TestNode, TestNode];

const policy = `tenants: {label: tenant}
series_limits: [{match: '{job="app"}', per: [tenant], max_series: 276}]
retention: [{match: '{tenant="us"}', time: 3d}]`;
const alerts = '/alertmanager/api/v2/alerts';

const inTenant = (user: string, tenant: string) => ({ ...as(user), 'x-scope-orgid': tenant });

async function read(node: TestNode, path: string, headers: Headers) {
  const { status, text } = await send(node, path, headers);
  assert.equal(status, 200, text);
  return JSON.parse(text);
}

const usage = async (node: TestNode, user: string) =>
  (await read(node, '/api/v1/status/usage', as(user))).data;

const statusShows = (node: TestNode, text: string) =>
  until(`the status shows ${text}`, async () =>
    (await node.view()).problems?.some(({ message }) => message.includes(text)),
  );

test('teams on one cluster', async (context) => {
  const config = await stallingConfig(context);
  const { nodes, members } = await securedCluster(context, (made) => {
    made.file('policy.yml', policy);
    return [
      `--config.file=${made.file('stalling.yml', config)}`,
      '--silences.max-silences=8',
      '--pushgateway.max-groups=4',
      '--alerts.per-alertname-limit=4',
    ];
  });
  await context.test('a user with 600 slow queries gets 429, others are served, and an admin cancels', () =>
    checkQueries(members),
  );
  await context.test("a tenant's Alertmanager data source works", () => checkDataSource(members[0]));
  await context.test('others can silence when a team has reached the limit', () => checkSilences(members));
  await context.test("a team's pushes and alerts leave room for another's", () => checkWriters(members));
  await context.test("Alertmanager's metrics count alerts and silences", () => checkMetrics(members));
  await context.test("a tenant reads its metadata, and cannot change another's", () =>
    checkMetadata(members),
  );
  await context.test('a full group shows its largest metric, to its own tenant only', () =>
    checkUsage(members),
  );
  await context.test('check policy warns of an exceeded limit and of minutes', () =>
    checkPolicy(nodes, members[0]),
  );
});

async function checkQueries([first, second]: Members): Promise<void> {
  const ended: string[] = [];
  const clients = Array.from({ length: 600 }, () => new AbortController());
  // Naming many tenants gains a restricted user nothing.
  for (const [i, { signal }] of clients.entries())
    void fetch(first.url + stalledQuery, { headers: inTenant('shop', `t${i}`), signal })
      .then(async (response) => `${response.status} ${await response.text()}`)
      .catch(String)
      .then((outcome) => ended.push(outcome));
  try {
    await until('the refusals', () => ended.length >= 88);
    for (const outcome of ended) assert.match(outcome, /^429 too many concurrent requests from shop /);
    assert.equal((await send(first, '/-/healthy', {})).status, 200);
    assert.equal((await writeMetric(first, as('sender'), 'served', 1)).status, 204);
    assert.equal((await read(first, '/api/v1/query?query=served', as('reader'))).data.result.length, 1);
    await statusShows(second, '"shop" was refused at the limit of concurrent requests');

    const { running } = await usage(second, 'root');
    assert.deepEqual([running.length, (await usage(second, 'eu-reader')).running], [512, []]);
    const cancel = async (id: string) => (await second.post(`/api/v1/admin/queries/cancel?id=${id}`)).status;
    assert.deepEqual(
      [await cancel(running[0].id), await cancel(running[511].id), await cancel('none')],
      [204, 204, 404],
    );
    await until('a running and a queued query end', () => ended.length === 90);
    for (const outcome of ended.slice(88)) assert.match(outcome, /^499 .*canceled by an admin/);
  } finally {
    for (const client of clients) client.abort();
  }
  await until('all queries end', async () => (await usage(second, 'root')).running.length === 0);
}

async function checkDataSource(node: TestNode): Promise<void> {
  const eu = inTenant('oncall', 'eu');
  const config = async (headers: Headers) =>
    (await read(node, '/alertmanager/api/v2/status', headers)).config.original;
  for (const headers of [eu, as('shop')])
    assert.equal(await config(headers), 'route:\n  receiver: default\nreceivers:\n- name: default\n');
  assert.match(await config(as('reader')), /receiver: none/);

  const created = await postJson(node, silences, eu, silence({ alertname: 'Down' }));
  const [stored] = await read(node, silences, as('eu-reader'));
  assert.deepEqual(
    stored.matchers.map(({ name, value }: LabelSet) => `${name}=${value}`),
    ['alertname=Down', 'tenant=eu'],
  );
  assert.deepEqual(await postJson(node, silences, eu, { ...stored, comment: 'edited' }), created);
  assert.equal((await postJson(node, silences, eu, silence({ tenant: 'us' }))).status, 403);
  assert.equal((await postJson(node, silences, eu, silence({ pod: '' }))).status, 400);

  const large = await postJson(node, silences, eu, silence({ a: 'b' }, { comment: 'x'.repeat(1 << 20) }));
  assert.match(`${large.status} ${large.text}`, /^400 .*silence exceeded maximum size/);
}

async function checkSilences([first, second]: Members): Promise<void> {
  const post = (user: string, more = {}) =>
    postJson(first, silences, as(user), silence({ team: 'shop' }, more));
  for (let i = 0; i < 7; i++) {
    const { silenceID } = JSON.parse((await post('shop')).text);
    await send(first, `/alertmanager/api/v2/silence/${silenceID}`, as('shop'), { method: 'DELETE' });
  }
  assert.match((await post('shop')).text, /exceeded maximum number of silences: 8 \(limit: 8\)/);
  assert.equal((await post('root', { startsAt: new Date(Date.now() + 1_800_000) })).status, 200);
  assert.equal((await post('oncall')).status, 200);
  await statusShows(second, '"shop" was refused at the limit of silences');
  const filters = ['', 'expired=false', 'active=false', 'pending=false&expired=false&active=true'];
  const lists = await Promise.all(
    filters.map((filter) => read(first, `${silences}?${filter}`, as('reader'))),
  );
  assert.deepEqual(
    lists.map(({ length }) => length),
    [10, 3, 8, 2],
  );
}

async function checkWriters([first, second]: Members): Promise<void> {
  const statuses = [];
  for (const [i, user] of [...Array(5).fill('shop-sender'), 'eu-sender'].entries()) {
    const node = i % 2 === 0 ? first : second;
    const push = await send(node, `/pushgateway/metrics/job/j${i}/namespace/shop`, as(user), {
      method: 'PUT',
      body: 'pushed 1\n',
    });
    statuses.push(push.status);
    await postJson(node, alerts, as(user), [
      { labels: { alertname: 'Down', namespace: 'shop', id: `${i}` } },
    ]);
  }
  assert.deepEqual(statuses, [200, 200, 200, 200, 429, 200]);
  const active = await read(first, alerts, as('reader'));
  assert.equal(
    active
      .map(({ labels }: { labels: LabelSet }) => labels['id'])
      .sort()
      .join(),
    '0,1,2,3,5',
  );
  for (const pool of ['pushed metrics', 'alerts of one name'])
    await statusShows(second, `"shop-sender" was refused at the limit of ${pool}`);
}

async function checkMetrics(members: Members): Promise<void> {
  const expected = [
    'alerts{state="active"} 4',
    'alerts{state="suppressed"} 1',
    'silences{state="expired"} 7',
    'silences{state="pending"} 1',
    'config_last_reload_successful 1',
    'build_info{',
  ];
  await until("the leader's metrics", async () => {
    const pages = await Promise.all(members.map((node) => send(node, '/metrics', as('reader'))));
    return pages.some(({ text }) => expected.every((line) => text.includes(`\nalertmanager_${line}`)));
  });
}

async function checkMetadata([first, second]: Members): Promise<void> {
  await writeHelp(first, as('eu-sender'), 'visits', 'of eu');
  await writeHelp(first, inTenant('sender', 'us'), 'visits', '');
  await writeHelp(first, as('shop-sender'), 'visits', 'of shop');
  await writeHelp(first, as('sender'), 'visits', 'shared');
  const gauge = { dataPoints: [{ timeUnixNano: `${Date.now()}000000`, asDouble: 1 }] };
  const metrics = [{ name: 'visits', description: 'of otel', gauge }];
  await postJson(first, '/otlp/v1/metrics', inTenant('sender', 'otel'), {
    resourceMetrics: [{ scopeMetrics: [{ metrics }] }],
  });
  const helps = async (headers: Headers) =>
    (await read(second, '/api/v1/metadata?metric=visits', headers)).data.visits
      ?.map(({ help }: LabelSet) => help)
      .sort();
  assert.deepEqual(
    await Promise.all(
      [
        as('eu-reader'),
        inTenant('reader', 'us|otel'),
        as('shop'),
        inTenant('reader', 'asia'),
        as('reader'),
      ].map(helps),
    ),
    [['of eu'], ['', 'of otel'], ['of shop'], undefined, ['', 'of eu', 'of otel', 'of shop', 'shared']],
  );
}

async function checkUsage([first, second]: Members): Promise<void> {
  await writeMetric(first, inTenant('sender', 'us'), 'secret', 3);
  await until(
    'the group is full',
    async () => (await writeMetric(first, as('eu-sender'), 'wide', 276)).status === 204,
  );
  const refused = await until('the limit is divided', async () => {
    const response = await writeMetric(first, as('eu-sender'), 'last', 1);
    return response.status !== 503 && response;
  });
  assert.match(refused.text, /no room is left for metric "last"/);
  await statusShows(second, `The group's largest metric is "wide"`);
  await read(first, '/api/v1/query?query=wide', as('eu-reader'));
  const own = await until('a count of the full group', async () => {
    const seen = await usage(second, 'eu-reader');
    return seen.seriesLimits[0].groups[0].largestMetric?.series === 276 && seen;
  });
  assert.partialDeepStrictEqual(own.seriesLimits, [
    {
      maxSeries: 276,
      groupCount: 1,
      groups: [{ labels: { tenant: 'eu' }, series: 276, largestMetric: { name: 'wide' } }],
    },
  ]);
  assert.deepEqual(
    [own.users.map(({ name }: LabelSet) => name), own.policy.retention],
    [['eu-sender as tenant eu', 'eu-reader'], []],
  );
  assert.ok(own.users[0].samplesPerSecond > 0);
  assert.deepEqual((await usage(second, 'shop')).seriesLimits, []);
  await read(first, '/api/v1/query?query=wide', as('oncall'));
  const all = await usage(second, 'reader');
  assert.deepEqual(
    [all.seriesLimits[0].groupCount, all.policy.retention],
    [3, [{ match: '{tenant="us"}', time: '3d' }]],
  );
  assert.ok(all.users.find(({ name }: LabelSet) => name === 'oncall').querySeconds > 0);
}

async function checkPolicy(nodes: TestNodes, node: TestNode): Promise<void> {
  const file = nodes.file('next.yml', policy.replace('276', '100').replace('3d', '6m'));
  const credentials = nodes.file('client.yml', `authorization: {credentials: ${tokenOf('root')}}`);
  const words = ['check', 'policy', file, `--url=${node.url}`, `--http.config.file=${credentials}`];
  const { stdout } = await promisify(execFile)(process.execPath, [currentProgram, ...words], {
    timeout: waitMs,
  });
  assert.deepEqual(stdout.match(/(?<=WARNING: .*next\.yml: ).*/g), [
    'retention 6m for {tenant="us"} is in minutes; for months, write 180d',
    'max_series 100 for {job="app"} is already exceeded: {tenant="eu"} has 276 series, so new ones would be refused',
  ]);
}
