import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { until } from '../scenario/api.ts';
import { Child, freePorts } from '../scenario/child.ts';

const program = fileURLToPath(new URL('../../bin/torchring', import.meta.url));

for (const flag of ['--web.route-prefix=/prom', '--web.external-url=/prom/']) {
  test(`the link in an alert leads to a page with ${flag}`, async (context) => {
    const directory = mkdtempSync(join(tmpdir(), 'torchring-ui-'));
    writeFileSync(join(directory, 'prometheus.yml'), 'rule_files: [rules.yml]');
    writeFileSync(
      join(directory, 'rules.yml'),
      'groups: [{name: g, interval: 1s, rules: [{alert: A, expr: vector(1)}]}]',
    );
    writeFileSync(
      join(directory, 'alertmanager.yml'),
      '{route: {receiver: none}, receivers: [{name: none}]}',
    );
    const [web, alertmanager, peers] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const flags = [
      `--config.file=${directory}/prometheus.yml`,
      `--alertmanager.config.file=${directory}/alertmanager.yml`,
      `--storage.tsdb.path=${directory}/data`,
      `--web.listen-address=${web}`,
      `--alertmanager.listen-address=${alertmanager}`,
      `--cluster.listen-address=${peers}`,
      '--workers=1',
    ];
    const node = new Child('node', [program, 'node', ...flags, flag], join(directory, 'node.log'));
    context.after(async () => {
      await node.kill();
      rmSync(directory, { recursive: true });
    });
    node.start();
    const link = await until('the alert fires', 120_000, async () => {
      const response = await fetch(`http://${alertmanager}/api/v2/alerts`);
      return ((await response.json()) as { generatorURL: string }[])[0]?.generatorURL;
    });
    assert.equal(link.split('?')[0], `http://${web}/prom/graph`);
    assert.equal((await fetch(link)).status, 200);
  });
}
