import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { TestNodes } from '../../harness/nodes.ts';

for (const flag of ['--web.route-prefix=/prom', '--web.external-url=/prom/']) {
  test(`the link in an alert leads to a page with ${flag}`, async (context) => {
    const nodes = new TestNodes(context);
    nodes.file('prometheus.yml', 'rule_files: [rules.yml]');
    nodes.file('rules.yml', 'groups: [{name: g, interval: 1s, rules: [{alert: A, expr: vector(1)}]}]');
    const receivers = nodes.file('alertmanager.yml', '{route: {receiver: none}, receivers: [{name: none}]}');
    const node = await nodes.start({
      name: 'node',
      flags: [`--alertmanager.config.file=${receivers}`, flag],
    });
    const link = await until('the alert fires', async () => {
      const response = await fetch(`http://${node.alertmanagerAddress}/api/v2/alerts`);
      return ((await response.json()) as { generatorURL: string }[])[0]?.generatorURL;
    });
    assert.equal(link.split('?')[0], `${node.url}/prom/graph`);
    assert.equal((await fetch(link)).status, 200);
  });
}
