/** Retention by selector and downsampling on real nodes, from the preview to a restored backup. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { until } from '../../../src/lib/base/testing/until.ts';
import { dayMs, sampledSeries } from '../../../src/storage/tsdb/testing/history_store.ts';
import { query } from '../../harness/api.ts';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import { testDirectory } from '../../harness/nodes.ts';
import {
  bitsOf,
  connect,
  differing,
  hourMs,
  json,
  readAll,
  startAdminCluster,
  untilInSync,
  writeAll,
} from './samples.ts';

const todayMs = Date.now() - (Date.now() % dayMs);
const history = ['dev', 'prod', 'slo'].flatMap((env) =>
  ['a', 'b', 'c'].map((instance) =>
    sampledSeries(
      { __name__: 'c_total', job: 'j', instance, env },
      todayMs - 60 * dayMs + 7,
      todayMs - dayMs,
      300_000,
      (timeMs) => Math.floor((timeMs % (1.3 * dayMs)) / 1000),
    ),
  ),
);
const keepsSlo = `{match: '{env="slo"}', time: 1y}`;
const policy = `
retention: [{match: '{env="dev"}', time: 7d}, ${keepsSlo}]
downsampling: [{match: '{env="slo"}', after: 10d, resolution: 1h}]
`;

async function run(...words: string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [currentProgram, ...words]);
  return stdout + stderr;
}

/**
 * Rejects unless each `env` has so many days of samples. Retention goes by the wall clock, so the oldest day shrinks
 * as today passes, and is gone in a test that runs around midnight.
 */
async function checkDays({ url }: TestNode, expected: Readonly<Record<string, number>>): Promise<true> {
  const { data } = await query(url, `avg by (env) (count_over_time(c_total[90d] @ ${todayMs / 1000})) / 288`);
  const expiredDays = Math.max(1, (Date.now() - todayMs + hourMs) / dayMs);
  for (const [env, days] of Object.entries(expected)) {
    const stored = Number(data.result.find(({ metric }) => metric['env'] === env)?.value[1]);
    if (!(stored > days - expiredDays && stored <= days))
      throw new Error(`${env} has ${stored} days of samples, not ${days}`);
  }
  return true;
}

async function sloResults({ url }: TestNode): Promise<unknown> {
  const atSeconds = (todayMs - 40 * dayMs + 5 * hourMs) / 1000;
  const results: unknown[] = [];
  // The last is not pushed down, so that the series pass between the nodes.
  for (const expr of [
    'sum(max_over_time(X[3d]))',
    'sum_over_time(X[2h])',
    'count_over_time(X[1d]) + on (instance) min_over_time(X[5h])',
  ])
    results.push(
      (
        await query(url, `sort_desc(${expr.replaceAll('X', 'c_total{env="slo"}')})`, atSeconds)
      ).data.result.map(({ value }) => value),
    );
  return results;
}

async function storedSamples({ url }: TestNode): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^torchring_tsdb_sealed_samples (\d+)/m.exec(metrics)?.[1]);
}

test('a policy is previewed, undone, applied on both replicas, and survives a backup', async (context) => {
  const directory = testDirectory(context);
  const file = join(directory, 'policy.yml');
  writeFileSync(file, `retention: [${keepsSlo}]\n`);
  const flags = ['--cluster.shards=4', '--storage.tsdb.retention.time=30d', `--policy.file=${file}`];
  const nodes = await startAdminCluster(context, 2, flags);
  const [a, b] = nodes as [TestNode, TestNode];
  const reload = async (text: string): Promise<void> => {
    writeFileSync(file, text);
    for (const { url } of nodes) assert.ok((await fetch(`${url}/-/reload`, { method: 'POST' })).ok);
  };
  const untilDays = (expected: Record<string, number>): Promise<unknown> =>
    until(JSON.stringify(expected), () => checkDays(b, expected));
  for (const node of nodes) {
    await node.waitFor('the policy is in force', async () =>
      ((await node.view()).problems ?? []).some(
        (problem) => problem.node === node.id && problem.code === 'history_change_pending',
      ),
    );
  }
  const counts = await writeAll(await connect(context, nodes), history);
  assert.ok(counts.expired > 6 * 29 * 288, 'other series follow the retention of the node');
  await untilDays({ dev: 29, prod: 29, slo: 59 });
  // A replica that was too slow for the import has only a part of it.
  await untilInSync(a.url, 2);
  const [raw, stored] = [await sloResults(a), await storedSamples(a)];

  const mistakes = `{match: '{env="prdo"}', time: 1y}, {match: '{env="slo", instance="a"}', time: 2y}`;
  writeFileSync(file, policy.replace(keepsSlo, `${keepsSlo}, ${mistakes}`));
  const preview = await run('check', 'policy', file, `--url=${a.url}`);
  assert.match(preview, /retention 1w for \{env="dev"\}: removes samples of 3 series, about [\d.]+ kB/);
  assert.match(preview, /retention 1y for \{env="slo"\}: nothing is old enough/);
  assert.match(preview, /resolution 1h after 10d for \{env="slo"\}: applies to samples of 3 series/);
  assert.match(preview, /\{env="prdo"\}: matches no series/);
  assert.match(preview, /retention 2y for .*: no effect, because earlier entries match all its series/);
  await reload(policy);
  await untilDays({ dev: 6, prod: 29, slo: 59 });
  await reload('{}');
  await untilDays({ dev: 29, prod: 29, slo: 29 });
  await reload(`${policy}grace_period: 0s\n`);
  await untilDays({ dev: 6, prod: 29, slo: 59 });
  await a.waitFor('the grace period is over', async () => !(await a.hasProblem('history_change_pending')));

  await until(
    'both replicas have compacted',
    async () => {
      await fetch(`${a.url}/api/v1/admin/tsdb/clean_tombstones`, { method: 'POST' });
      const [ofA, ofB] = [await storedSamples(a), await storedSamples(b)];
      return (ofA === ofB && ofA < stored / 3) || undefined;
    },
    { intervalMs: 1000 },
  );
  assert.deepEqual([await sloResults(a), await sloResults(b)], [raw, raw]);
  assert.ok(a.logLines().some((line) => line.includes('Compaction applies the policy to old samples')));
  const { infos } = await json<{ infos: string[] }>(
    `${b.url}/api/v1/query?query=sum(rate(c_total[1m]))&time=${(todayMs - 40.3 * dayMs) / 1000}`,
  );
  assert.match(infos.join(), /the range was widened to the 1h resolution of downsampled data/);
  assert.doesNotMatch(await run('cluster', 'verify', `--url=${a.url}`), /differs|skipped/i);

  const backup = join(directory, 'backup');
  await run('backup', backup, `--url=${a.url}`);
  assert.match(
    await run('export', `--output=${join(directory, 'out.txt')}`, `--url=${a.url}`),
    /only the last sample of [\d,]+ downsampled intervals/,
  );
  const [other] = (await startAdminCluster(context, 1, [
    '--cluster.shards=2',
    '--storage.tsdb.retention.time=1y',
  ])) as [TestNode];
  // One series is there already, and must stay raw.
  const client = await connect(context, [other]);
  await writeAll(client, history.slice(-1));
  await run('restore', backup, `--url=${other.url}`);
  assert.deepEqual(await sloResults(other), raw);
  await checkDays(other, { dev: 6, prod: 29, slo: 59 });
  assert.deepEqual(
    differing(await bitsOf(readAll(client, ['{env="slo", instance="c"}'])), await bitsOf(history.slice(-1))),
    [],
  );
});
