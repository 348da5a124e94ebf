/** Nodes whose files differ only in a secret or a target file. */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { TestNodes } from '../../harness/nodes.ts';

test('the status names different secrets and target files, until they are the same', async (context) => {
  const nodes = new TestNodes(context);
  const write = (node: number, variant: string): void => {
    mkdirSync(join(nodes.directory, `etc-${node}`), { recursive: true });
    const jobs = [
      { job_name: 'inline', basic_auth: { username: 'u', password: `hunter-${variant}` } },
      { job_name: 'listed', scrape_interval: '1h', file_sd_configs: [{ files: ['targets.json'] }] },
      {
        job_name: 'same',
        basic_auth: { username: 'u', password: 'hunter' },
        file_sd_configs: [{ files: ['same.json'] }],
      },
    ];
    const targets = ['127.0.0.1:1', '127.0.0.1:2'];
    const files = {
      'prometheus.yml': JSON.stringify({ scrape_configs: jobs }),
      'alertmanager.yml': `{route: {receiver: r}, receivers: [{name: r, webhook_configs: [{url_file: ${nodes.directory}/etc-${node}/url}]}]}`,
      url: `http://127.0.0.1:1/hunter-${variant}`,
      'targets.json': JSON.stringify([{ targets, labels: { variant } }]),
      'same.json': JSON.stringify([{ targets: node === 0 ? targets : targets.toReversed() }]),
    };
    for (const [name, text] of Object.entries(files)) nodes.file(`etc-${node}/${name}`, text);
  };
  for (const node of [0, 1]) write(node, String(node));
  const [first, second] = await nodes.addCluster(2, (node) => ({
    flags: [
      `--config.file=${nodes.directory}/etc-${node}/prometheus.yml`,
      `--alertmanager.config.file=${nodes.directory}/etc-${node}/alertmanager.yml`,
      '--cluster.shards=4',
      '--web.enable-lifecycle',
    ],
  }));
  assert.ok(first && second);
  await Promise.all([first.restart(), second.restart()]);
  const { message } = await until('the difference is named', async () =>
    (await second.view()).problems?.find(({ code }) => code === 'config_mismatch'),
  );
  const parts = [
    'secrets of files [alertmanager.yml]',
    'secrets of scrape jobs [inline]',
    'target files of scrape jobs [listed]',
  ];
  assert.equal(
    message,
    `Nodes have different configurations: ${parts.map((part) => `${part} differ between node-1 and node-2`).join('; ')}`,
  );
  assert.doesNotMatch(nodes.logs(), /hunter/);
  write(1, '0');
  await second.post('/-/reload');
  await second.waitFor('reports no difference', async () => !(await second.hasProblem('config_mismatch')));
});
