/** A real node's responses, held against its own OpenAPI document and against Prometheus'. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { until } from '../../../src/lib/base/testing/until.ts';
import { servingRoutes } from '../../e2e/access/routes.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { problemsOf, type Schema } from './json_schema.ts';
import { randomData, requestsOf } from './promql/data.ts';

interface Operation {
  readonly parameters?: { name: string }[];
  readonly responses: Record<string, { content?: Record<string, { schema?: Schema }> }>;
}

interface Document {
  readonly openapi: string;
  readonly paths: Record<string, Record<string, Operation>>;
}

const theirFile = (process.env['TORCHRING_CONFIG_CASES_DIR']?.split(delimiter) ?? [])
  .map((checkout) => join(checkout, 'web/api/v1/testdata/openapi_3.1_golden.yaml'))
  .find((file) => existsSync(file));

const startMs = Date.now() - 30 * 60_000;
const range = `start=${startMs / 1000}&end=${Date.now() / 1000}`;
const everything = encodeURIComponent('{__name__=~".+"}');
const mixedSeries = `post /query_range?query=${everything}&${range}&step=300`;
const invalid = 'get /query?query=)';
const requests = [
  ...[everything, `${everything}[1m]`, '1', '"a"', 'nothing', 'up&stats=all'].map(
    (query) => `get /query?query=${query}`,
  ),
  invalid,
  mixedSeries,
  `post /query_range?query=sum(rate(ops_total[5m]))&${range}&step=300`,
  `get /query_exemplars?query=${everything}`,
  'get /format_query?query=a%2Bb',
  'get /parse_query?query=sum(a)',
  `get /series?match[]=${everything}`,
  'get /label/{name}/values',
  'get /scrape_pools/config?scrapePool=self',
  'get /targets/relabel_steps?scrapePool=dropped&labels={"a":"b"}',
  'get /targets?state=active',
  'get /rules?group_limit=1&exclude_alerts=true',
  ...'labels metadata targets targets/metadata scrape_pools rules alerts alertmanagers features notifications'
    .split(' ')
    .map((path) => `get /${path}`),
  ...'config flags buildinfo runtimeinfo tsdb tsdb/blocks walreplay self_metrics'
    .split(' ')
    .map((path) => `get /status/${path}`),
  'post /admin/tsdb/snapshot',
];

/** Here the real Prometheus responds as Torchring does, against its own document. */
const misdescribed = new Set([
  // The time of a string is a number.
  'get /query?query="a"',
  // A series can have both `values` and `histograms`.
  mixedSeries,
  // `droppedTargetCounts` is null.
  'get /targets?state=active',
]);

async function startWithData(all: TestNodes): Promise<TestNode> {
  const [node] = await all.addCluster(1, () => ({
    flags: ['--web.enable-admin-api', '--cluster.shards=16'],
  }));
  assert.ok(node);
  const rules = [
    { alert: 'A', expr: 'vector(1)', labels: { a: 'b' }, annotations: { c: 'd' } },
    { record: 'r', expr: 'vector(1)' },
  ];
  all.file('rules.yml', JSON.stringify({ groups: ['one', 'two'].map((name) => ({ name, rules })) }));
  const static_configs = [{ targets: [node.address] }];
  const scrape_configs = [
    { job_name: 'self', static_configs },
    { job_name: 'dropped', static_configs, relabel_configs: [{ action: 'drop' }] },
  ];
  const global = { scrape_interval: '2s', evaluation_interval: '1s' };
  all.file('prometheus.yml', JSON.stringify({ global, scrape_configs, rule_files: ['rules.yml'] }));
  await node.restart();
  for (const body of requestsOf(randomData(7, startMs), startMs)) {
    const headers = { 'content-encoding': 'snappy', 'content-type': 'application/x-protobuf' };
    assert.equal((await fetch(`${node.url}/api/v1/write`, { method: 'POST', body, headers })).status, 204);
  }
  await until('it has scraped and alerts', async () =>
    (await (await node.get('/api/v1/query?query=ALERTS and on() prometheus_ready')).text()).includes(
      'firing',
    ),
  );
  return node;
}

/** What is wrong with the responses. `reviver` can remove fields first. */
async function violations(
  node: TestNode,
  document: Document,
  asked: readonly string[],
  reviver?: (key: string, value: unknown) => unknown,
): Promise<string[]> {
  const found: string[] = [];
  for (const request of asked) {
    const [method = '', url = ''] = request.split(' ');
    const response = await fetch(`${node.url}/api/v1${url.replace('{name}', 'job')}`, { method });
    const described = document.paths[url.replace(/\?.*/, '')]?.[method]?.responses;
    const schema =
      described?.[response.ok ? response.status : 'default']?.content?.['application/json']?.schema;
    if (response.ok === (request === invalid)) found.push(`${request}: ${response.status}`);
    const body: unknown = JSON.parse(await response.text(), reviver);
    found.push(...problemsOf(document, schema ?? assert.fail(request), body, request));
  }
  return found;
}

const operationsOf = ({ paths }: Document): string[] =>
  Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method} ${path}`),
  );

test('the API follows OpenAPI documents', async (t) => {
  const node = await startWithData(new TestNodes(t));
  const ours: Document = parse(await (await node.get('/api/v1/openapi.yaml')).text());

  await t.test('its own has only routes that exist, and describes their responses', async () => {
    const served = (await servingRoutes()).map(
      ({ method, url }) => `${method.toLowerCase()} ${url.replace('/api/v1', '').replace(':name', '{name}')}`,
    );
    assert.deepEqual(
      operationsOf(ours).filter((one) => !served.includes(one)),
      [],
    );
    assert.deepEqual(await violations(node, ours, requests), []);
    const newer: Document = parse(await (await node.get('/api/v1/openapi.yaml?openapi_version=3.2')).text());
    assert.deepEqual([ours.openapi, newer.openapi], ['3.1.0', '3.2.0']);
  });

  const skip = !theirFile && 'third-party cases: set TORCHRING_CONFIG_CASES_DIR to a checkout of Prometheus';
  await t.test(
    "Prometheus' describes them too, except for the search API and the field `node`",
    { skip },
    async () => {
      const theirs: Document = parse(readFileSync(theirFile ?? '', 'utf8'));
      const parametersOf = ({ paths }: Document): string[] =>
        Object.entries(paths).flatMap(
          ([path, { get }]) => get?.parameters?.map(({ name }) => `${path}?${name}`) ?? [],
        );
      for (const list of [operationsOf, parametersOf])
        assert.deepEqual(
          list(theirs).filter((one) => !list(ours).includes(one) && !one.includes('/search/')),
          [],
        );
      const described = requests.filter((request) => !misdescribed.has(request));
      assert.deepEqual(
        await violations(node, theirs, described, (key, value) => (key === 'node' ? undefined : value)),
        [],
      );
    },
  );
});
