/** A cluster and Prometheus follow the same edits, which end no series until the last one. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { serveProvider } from '../../e2e/discovery/provider.ts';
import { query } from '../../harness/api.ts';
import { replaceFile } from '../../harness/files.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { skipWithoutPeers, startReal } from './programs.ts';

const valueAt = async (url: string, expr: string): Promise<number> =>
  Number((await query(url, expr)).data.result[0]?.value[1] ?? 0);

test('new addresses, another interval and renamed groups leave no gap', {
  skip: skipWithoutPeers,
}, async (context) => {
  const directory = testDirectory(context);
  const write = (name: string, content: object): void =>
    replaceFile(join(directory, name), JSON.stringify(content));
  const listTargets = async (count: number): Promise<void> => {
    const url = await serveProvider(
      context,
      (_, response) => void response.setHeader('content-type', 'text/plain').end('value 1\n'),
    );
    const targets = [new URL(url).host];
    write(
      'targets.json',
      Array.from({ length: count }, (_, i) => ({ targets, labels: { instance: `host-${i}` } })),
    );
  };
  const configure = (interval: string, groupName: string): void => {
    const groups = [0, 1, 2, 3].map((i) => ({
      name: `${groupName}-${i}`,
      rules: [{ record: 'recorded', expr: 'vector(1)', labels: { rule: String(i) } }],
    }));
    write('rules.yml', { groups });
    write('prometheus.yml', {
      global: { scrape_interval: interval, evaluation_interval: '3s' },
      rule_files: ['rules.yml'],
      scrape_configs: [{ job_name: 'j', file_sd_configs: [{ files: ['targets.json'] }] }],
    });
  };
  await listTargets(20);
  configure('3s', 'before');
  const config = join(directory, 'prometheus.yml');
  const [port = 0] = await freePorts(1);
  const [nodes, prometheus] = await Promise.all([
    startCluster(context, 2, config, ['--cluster.shards=16', '--workers=1']),
    startReal(context, 'prometheus', port, [
      `--config.file=${config}`,
      `--storage.tsdb.path=${directory}/data`,
      '--web.enable-lifecycle',
      '--scrape.discovery-reload-interval=1s',
    ]),
  ]);
  const urls = [...nodes, prometheus].map(({ url }) => url);
  const all = 'count({__name__=~"up|recorded"})';
  const untilCount = (count: number): Promise<unknown> =>
    Promise.all(
      urls.map((url) =>
        until(`${count} series`, async () => (await valueAt(url, all)) === count || undefined),
      ),
    );
  const staysComplete = async (): Promise<void> => {
    for (let look = 0; look < 28; look++) {
      assert.deepEqual(await Promise.all(urls.map((url) => valueAt(url, all))), [24, 24, 24]);
      await sleep(250);
    }
  };
  await untilCount(24);

  await listTargets(20);
  await staysComplete();
  configure('2s', 'after');
  await Promise.all(urls.map((url) => fetch(`${url}/-/reload`, { method: 'POST' })));
  await staysComplete();
  await listTargets(5);
  await untilCount(9);
});
