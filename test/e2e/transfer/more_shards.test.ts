/** A move to a new cluster with another number of shards, by shadow mode, backup and restore. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { until } from '../../../src/lib/base/testing/until.ts';
import { cluster, query, settledTime } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { serveProvider } from '../discovery/provider.ts';
import { bitsOf, connect, differing, hourMs, json, readAll, someSeries, writeAll } from './samples.ts';

const program = fileURLToPath(new URL('../../../bin/torchring', import.meta.url));
const torchring = (...words: string[]) => promisify(execFile)(process.execPath, [program, ...words]);
const instances = Array.from({ length: 12 }, (_, i) => `t${i}`);

async function timesOf({ url }: TestNode, instance: string): Promise<number[]> {
  // With both labels, a query reads only the shard in which it expects the target.
  const expr = encodeURIComponent(`seen{job="live",instance="${instance}"}[1h]`);
  const { data } = await json<{ data: { result: { values: [number, string][] }[] } }>(
    `${url}/api/v1/query?query=${expr}`,
  );
  return data.result.flatMap(({ values }) => values.map(([seconds]) => Math.round(seconds * 1000)));
}

test('a cluster with more shards takes over the history and the targets without a gap', async (context) => {
  const exporter = await serveProvider(context, (_, response) => {
    response.setHeader('content-type', 'text/plain').end('seen 1\n');
  });
  const directory = testDirectory(context);
  const [configFile, backups] = [join(directory, 'prometheus.yml'), join(directory, 'backups')];
  const groups = instances.map((instance) => ({ targets: [new URL(exporter).host], labels: { instance } }));
  const job = { job_name: 'live', scrape_interval: '1s', static_configs: groups };
  writeFileSync(configFile, JSON.stringify({ scrape_configs: [job] }));
  const start = async (...flags: string[]): Promise<TestNode> => {
    const [node] = await startCluster(context, 1, configFile, ['--web.enable-admin-api', ...flags]);
    await until('every target is scraped twice', async () => {
      const { data } = await query((node as TestNode).url, 'count_over_time(seen[1h]) >= 2');
      return data.result.length === instances.length || undefined;
    });
    return node as TestNode;
  };
  const old = await start('--cluster.shards=2', '--workers=1');
  const span = { fromMs: Date.now() - 30 * hourMs, toMs: Date.now() - 4 * hourMs, stepMs: 300_000 };
  const history = [...someSeries({ targets: 12, metrics: 2, ...span })];
  await writeAll(await connect(context, [old]), history);

  const larger = await start('--cluster.shards=15', '--workers=2', '--cluster.name=larger', '--shadow');
  const started = new Date(Math.round((await settledTime(old.url)) * 1000));
  await torchring('backup', backups, `--url=${old.url}`);
  await torchring('restore', backups, `--url=${larger.url}`, `--end=${started.toISOString()}`);

  assert.equal((await cluster(larger.url)).shards.length, 15);
  const restored = await bitsOf(readAll(await connect(context, [larger])));
  assert.deepEqual(differing(restored, await bitsOf(history)), []);
  for (const instance of instances) {
    const [before, after] = [await timesOf(old, instance), await timesOf(larger, instance)];
    const missing = before.filter((timeMs) => timeMs < started.getTime() && !after.includes(timeMs));
    assert.deepEqual(missing, [], instance);
    assert.equal(after[0], before[0], instance);
  }
  // A series that lay in two shards would be counted twice.
  const { data, warnings } = await query(larger.url, 'count(count_over_time(seen[1h]))');
  assert.deepEqual([data.result[0]?.value[1], warnings], [String(instances.length), undefined]);
});
