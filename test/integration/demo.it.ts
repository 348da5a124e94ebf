/** The compose file as shipped, with the demo profile: targets, dashboards, reloads, and one page for a stopped shop. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { Notification } from '../../docker/demo/inbox.ts';
import { readDashboard, replayDashboard, replayDataSource } from '../e2e/deploy/grafana.ts';
import { query, targets } from '../harness/api.ts';
import { ComposeProject } from './compose_project.ts';
import { eventually } from './wait.ts';

test('the demo profile', async (context) => {
  const project = await ComposeProject.create(context);
  if (project === undefined) return;
  const { url } = project;
  const step = (name: string, action: () => Promise<void>) =>
    context.test(name, () => project.withLogs(action));
  const untilResult = (expr: string) =>
    eventually(expr, async () => (await query(url, expr)).data.result.length > 0 || undefined);
  const jobs = async () => (await targets(url)).map(({ labels }) => labels['job']).sort();
  await project.start('demo');

  await step('every target is up, and the batch job pushes', async () => {
    await project.settled(3);
    await untilResult('count(up == 1) == 6');
    assert.deepEqual(await jobs(), ['node', 'shop', 'shop-probe', 'torchring', 'torchring', 'torchring']);
    for (const expr of ['probe_success == 1', 'backup_duration_seconds', 'route:shop_requests:rate1m > 0'])
      await untilResult(expr);
    assert.deepEqual(
      (await query(url, 'torchring_node_problem{code="cluster_unauthenticated"}')).data.result,
      [],
    );
    assert.match(await (await fetch(url)).text(), /<title>.*Torchring/);
  });

  await step('the dashboards have data', async () => {
    for (const name of ['torchring', 'hosts'])
      await eventually(name, () => replayDashboard(url, readDashboard(name)));
    await replayDataSource(url);
  });

  await step('a new rule file is loaded', async () => {
    const groups = [{ name: 'added', rules: [{ record: 'added', expr: 'vector(1)' }] }];
    writeFileSync(join(project.deploy, 'compose/rules/added.yml'), JSON.stringify({ groups }));
    await untilResult('added');
  });

  await step('the URL survives the leader, and a stopped shop pages once', async () => {
    const { leader } = await project.settled(3);
    await project.container(leader ?? '').kill();
    // Spread over the time that the proxy needs to notice.
    const results = await Promise.all(
      Array.from({ length: 50 }, (_, i) => setTimeout(100 * i).then(() => query(url, '1'))),
    );
    assert.deepEqual(new Set(results.map(({ status }) => status)), new Set(['success']));
    const inbox = await project.urlOf('inbox-1', 8080);
    const untilPage = (wanted: string) =>
      eventually(`a ${wanted} notification`, async () => {
        const pages = (await (await fetch(`${inbox}/notifications`)).json()) as Notification[];
        return pages.some(({ status }) => status === wanted) ? pages : undefined;
      });
    await project.container('shop-1').stop();
    await untilPage('firing');
    assert.match(await (await fetch(inbox)).text(), /<b>ShopDown<\/b> is firing/);
    await project.container('shop-1').start();
    const pages = (await untilPage('resolved')).map(({ alertname, status }) => `${alertname} ${status}`);
    assert.deepEqual(pages, ['ShopDown firing', 'ShopDown resolved']);
  });

  await step('the targets leave with the demo', async () => {
    await project.container('inbox-1').stop();
    await eventually(
      'no demo target',
      async () => (await jobs()).every((job) => job === 'torchring') || undefined,
    );
  });
});
