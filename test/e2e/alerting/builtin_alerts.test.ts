/** The built-in alerts of real nodes, which nothing scrapes and which have no rules. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { skipWithoutPeers, startReal } from '../../compatibility/peers/programs.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

test("the survivor of three nodes reports the outage to the team's Alertmanager", {
  skip: skipWithoutPeers,
}, async (context) => {
  const nodes = new TestNodes(context);
  const [port = 0] = await freePorts(1);
  const alertmanager = await startReal(context, 'alertmanager', port, [
    `--config.file=${nodes.file('am.yml', '{route: {receiver: none}, receivers: [{name: none}]}')}`,
    `--storage.path=${join(nodes.directory, 'am')}`,
    '--cluster.listen-address=',
  ]);
  const alertmanagers = [{ static_configs: [{ targets: [`127.0.0.1:${port}`] }] }];
  const config = {
    global: { external_labels: { site: 'a' } },
    runtime: { gogc: 50 },
    alerting: { alertmanagers },
  };
  nodes.file('prometheus.yml', JSON.stringify(config));
  const all = await nodes.addCluster(3, () => ({ flags: ['--cluster.shards=8'] }));
  const [survivor, ...victims] = all as [TestNode, ...TestNode[]];
  await Promise.all(all.map((node) => node.restart()));
  await survivor.replicated(3);
  assert.match(JSON.stringify((await survivor.view()).verdict.notes), /runtime.gogc/);

  const firing = async (): Promise<Record<string, string>[]> => {
    const alerts = (await (await alertmanager.get('/api/v2/alerts')).json()) as {
      labels: Record<string, string>;
    }[];
    return alerts
      .map(({ labels }) => labels)
      .filter(({ alertname }) => /NodeDown|NoLeader/.test(alertname ?? ''));
  };
  await Promise.all(victims.map((node) => node.kill()));
  // The alerts wait for two minutes.
  await until('three alerts', async () => (await firing()).length === 3, { withinMs: 300_000 });
  const common = { job: 'torchring', severity: 'critical', site: 'a' };
  assert.deepEqual(
    new Set(await firing()),
    new Set([
      { alertname: 'TorchringNoLeader', ...common },
      ...victims.map(({ id }) => ({
        alertname: 'TorchringNodeDown',
        code: 'node_down',
        member: id,
        ...common,
      })),
    ]),
  );
  await Promise.all(victims.map((node) => node.restart()));
  await until('their end', async () => (await firing()).length === 0);
});
