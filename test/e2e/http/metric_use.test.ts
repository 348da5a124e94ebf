/** /api/v1/status/metric_names_stats on two real nodes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';

const sizes = {
  app_small: 1,
  app_large: 3,
  app_queried: 1,
  app_matched: 1,
  app_ruled: 1,
  app_drawn: 1,
  app_federated: 1,
};

test('unused metrics are listed by size, and use is counted across nodes and restarts', async (context) => {
  const lines = Object.entries(sizes).flatMap(([name, count]) =>
    Array.from({ length: count }, (_, i) => `${name}{i="${i}"} 1\n`),
  );
  const target = createServer((_, response) =>
    response.setHeader('content-type', 'text/plain').end(lines.join('')),
  ).listen(0, '127.0.0.1');
  context.after(() => target.close().closeAllConnections());
  await once(target, 'listening');
  const work = testDirectory(context);
  const write = (name: string, json: object) => writeFileSync(join(work, name), JSON.stringify(json));
  mkdirSync(join(work, 'dashboards'));
  write('dashboards/a.json', {
    panels: [{ targets: [{ expr: 'rate(app_drawn{i="$i"}[$__rate_interval])' }] }],
  });
  write('rules.yml', { groups: [{ name: 'a', rules: [{ alert: 'A', expr: 'app_ruled > 5' }] }] });
  const targets = [`127.0.0.1:${(target.address() as AddressInfo).port}`];
  write('prometheus.yml', {
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'app', scrape_interval: '1s', static_configs: [{ targets }] }],
  });
  const flags = [`--web.dashboards.path=${join(work, 'dashboards')}`, '--cluster.shards=8'];
  const [a, b] = await startCluster(context, 2, join(work, 'prometheus.yml'), flags);
  assert.ok(a && b);
  const get = async (url: string) => (await fetch(url)).text();
  const stats = async (parameters: string): Promise<string> => {
    const { records = [] } = JSON.parse(await get(`${a.url}/api/v1/status/metric_names_stats?${parameters}`));
    return records
      .map(
        (one: Record<string, unknown>) =>
          `${one['metricName']}/${one['series']}/${one['queryRequestsCount']}`,
      )
      .join(' ');
  };
  await until('the target is scraped', async () =>
    (await stats('match_pattern=large')) === 'app_large/3/0' ? true : undefined,
  );

  const range = 'api/v1/query_range?query=app_queried&start=0&end=3600&step=60';
  for (const { url } of [a, b, b]) await get(`${url}/${range}`);
  await get(`${b.url}/api/v1/series?match[]={__name__=~"app_mat.*"}`);
  await get(`${b.url}/federate?match[]=app_federated`);
  await get(`${b.url}/api/v1/query?query=app_large&count_use=false`);
  await get(`${b.url}/api/v1/query?query=app_small(`);
  assert.equal(await stats('le=0&match_pattern=app_'), 'app_large/3/0 app_small/1/0');
  assert.equal(await stats('le=0&match_pattern=app_&limit=1'), 'app_large/3/0');
  const used = 'app_federated/1/1 app_matched/1/1 app_queried/1/3';
  assert.equal(await stats('match_pattern=federated|matched|queried'), used);
  assert.match(
    await get(`${a.url}/api/v1/status/metric_names_stats?match_pattern=(`),
    /invalid parameter \\"match_pattern\\"/,
  );

  await b.stop();
  await b.restart();
  await until('the restarted node reports its counts', async () =>
    (await stats('match_pattern=federated|matched|queried')) === used ? true : undefined,
  );
});
