/** The policy's series_limits on three real nodes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { query } from '../../harness/api.ts';
import { startCluster, startJoiner, testDirectory } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';

async function startTeams(context: TestContext, workers: number) {
  // Team "wide" has nine targets, and team "deep" one, which needs more than its worker's share.
  const exposed = { wide: { metric: 'old', series: 0 }, deep: { metric: 'old', series: 0 } };
  const server = createServer(({ url }, response) => {
    const { metric, series } = url === '/wide' ? exposed.wide : exposed.deep;
    const lines = Array.from({ length: series }, (_, i) => `${metric}{request_id="${i}"} 1\n`);
    response.setHeader('content-type', 'text/plain').end(lines.join(''));
  }).listen(0, '127.0.0.1');
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const targets = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const job = (team: string, count: number) => ({
    job_name: team,
    metrics_path: `/${team}`,
    static_configs: Array.from({ length: count }, (_, i) => ({
      targets,
      labels: { team, instance: `i${i}` },
    })),
  });
  const work = testDirectory(context);
  const [config, policy] = [join(work, 'prometheus.yml'), join(work, 'policy.yml')];
  writeFileSync(
    config,
    JSON.stringify({ global: { scrape_interval: '2s' }, scrape_configs: [job('wide', 9), job('deep', 1)] }),
  );
  const limit = (max: number) =>
    writeFileSync(policy, `series_limits: [{match: '{team=~".+"}', per: [team], max_series: ${max}}]`);
  limit(1000);
  const flags = [`--policy.file=${policy}`, '--cluster.shards=16', `--workers=${workers}`];
  const nodes = await startCluster(context, 3, config, flags);
  let url = nodes[0]?.url ?? '';
  const count = async (selector: string) =>
    Number((await query(url, `count(${selector})`)).data?.result[0]?.value[1] ?? 0);
  const reaches = async (selector: string, least: number, most: number) => {
    await until(`${selector} has ${least} series`, async () => (await count(selector)) >= least || undefined);
    const found = await count(selector);
    assert.ok(found <= most, `${selector} has ${found} series`);
  };
  const text = async (path: string) =>
    (await (await fetch(`${url}/api/v1/${path}`)).text()).replaceAll('\\"', "'");

  await reaches('up', 10, 10);
  const queryAt = (node: { url: string }) => {
    url = node.url;
  };
  const addNode = () => startJoiner(context, nodes, config, flags);
  return { nodes, exposed, limit, count, reaches, text, queryAt, addNode };
}

test('each team is held to its limit across the cluster, and series that end make room', async (context) => {
  const { nodes, exposed, limit, count, reaches, text } = await startTeams(context, 2);
  exposed.wide.series = 500;
  exposed.deep.series = 900;
  await reaches('{team="deep"}', 905, 905);
  await reaches('{team="wide"}', 990, 1000);
  assert.match(
    await text('targets'),
    /series limit: metric 'old' of job 'wide' .{0,60} label 'request_id'\. .{0,30} 1000 series for \{team=~'.\+', team='wide'\}/,
  );
  assert.match(await text('cluster'), /series_refused/);
  const send = (team: string) => {
    const batch = new WriteBatchBuilder();
    for (let i = 0; i < 20; i++)
      batch.add(Labels.fromRecord({ __name__: 'sent', team, i: `${i}` }), Date.now(), 1);
    return write(nodes[0]?.url ?? '', batch.finish());
  };
  const decided = (team: string) =>
    until('the limit is divided', async () => {
      const status = await send(team);
      return status !== 503 && status;
    });
  assert.deepEqual([await decided('wide'), await decided('other')], [400, 204]);

  const headers = { 'x-grafana-user': 'kim' };
  await fetch(`${nodes[0]?.url}/api/v1/query?query=sum(old{team="deep"})`, { headers });
  assert.match(await text('status/queries'), /"source":"[^"]+, claiming Grafana user 'kim'"/);
  const exported = async (name: string, team: string): Promise<number[]> => {
    const texts = await Promise.all(nodes.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()));
    const line = new RegExp(`^torchring_group_${name}\\{.*group="${team}".*\\} (.+)$`, 'gm');
    return Array.from(texts.join('').matchAll(line), ([, value]) => Number(value));
  };
  const sum = async (name: string, team: string) => (await exported(name, team)).reduce((a, b) => a + b, 0);
  await until('samples are counted', async () => (await sum('samples_total', 'deep')) >= 2_000);
  assert.deepEqual(
    [
      await sum('series', 'deep'),
      await sum('head_series', 'deep'),
      [...new Set(await exported('max_series', 'deep'))],
    ],
    [905, 905, [1000]],
  );
  assert.ok((await sum('query_seconds_total', 'deep')) > 0);
  assert.ok((await sum('refused_samples_total', 'wide')) >= 20);
  assert.equal(await sum('refused_samples_total', 'deep'), 0);

  exposed.wide.metric = 'new';
  await reaches('new', 930, 955);
  const wide = JSON.parse(await text('status/usage')).data.seriesLimits[0].groups[0];
  assert.ok(wide.series <= 1000 && wide.headSeries >= 1_850, JSON.stringify(wide));
  assert.equal(await count('up == 1'), 10);

  limit(5000);
  for (const node of nodes) await fetch(`${node.url}/-/reload`, { method: 'POST' });
  await reaches('new', 4500, 4500);
});

test('the limit holds while shards move, and without a quorum a node keeps its allowance', async (context) => {
  const { nodes, exposed, count, reaches, text, queryAt, addNode } = await startTeams(context, 1);
  exposed.wide.series = 500;
  exposed.deep.series = 900;
  await reaches('{team="deep"}', 905, 905);
  await reaches('{team="wide"}', 990, 1000);

  const joiner = await addNode();
  await joiner.waitFor('has its shards', async () => {
    const { shards, movements } = await joiner.view();
    const isInSync = shards.every(({ inSync }) => inSync.length === 2);
    return movements.length === 0 && isInSync && shards.some(({ owner }) => owner === joiner.id);
  });
  const since = (selector: string) => `timestamp(${selector}) > ${Date.now() / 1000}`;
  await reaches(since('up'), 10, 10);
  await reaches(since('old{team="deep"}'), 900, 900);
  await reaches(since('old{team="wide"}'), 945, 1055);
  assert.ok(
    (await count('last_over_time(old{team="wide"}[1h])')) <= 1055,
    'no series was admitted meanwhile',
  );

  const targets: { labels: { team: string }; node: string }[] = JSON.parse(await text('targets')).data
    .activeTargets;
  const scraper = targets.find(({ labels }) => labels.team === 'deep')?.node;
  const all = [...nodes, joiner];
  const survivor = all.find(({ id }) => id === scraper) ?? assert.fail(`${scraper} is no node`);
  await Promise.all(all.filter((node) => node !== survivor).map((node) => node.kill()));
  queryAt(survivor);
  await survivor.waitFor('has no leader', async () => (await survivor.view()).leader === null);
  exposed.deep = { metric: 'new', series: 5000 };
  await reaches('new', 890, 995);
  await reaches(since('new'), 890, 995);
});
