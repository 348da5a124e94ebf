/** One of three nodes is drained, stopped and forgotten: no data is missing, and no node waits for it. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { cluster as clusterView, query, settledTime } from '../../harness/api.ts';
import { changeCluster } from '../../harness/cluster_change.ts';
import { spreadTargets } from '../node/main_job.ts';
import { ProcessCluster } from '../node/process_cluster.ts';

let cluster: ProcessCluster;

before(async () => {
  cluster = await ProcessCluster.start(3, 3);
});

after(() => cluster.close());

/** Scrapes of the last minutes before `atSeconds`; undefined while the result is not complete. */
async function scrapes(url: string, atSeconds: number): Promise<number | undefined> {
  const response = await query(url, 'sum(count_over_time(up{job="spread"}[5m]))', atSeconds);
  if (response.status !== 'success' || response.warnings !== undefined) return undefined;
  return Number(response.data.result[0]?.value[1] ?? 0);
}

async function ask(url: string, action: string, id: string): Promise<number> {
  return (await changeCluster(`${url}/api/v1/cluster/${action}?id=${id}`)).status;
}

test('a drained node leaves nothing behind', async (context) => {
  try {
    const [first, second, last] = cluster.nodes;
    assert.ok(first !== undefined && second !== undefined && last !== undefined);
    await until('all targets are scraped, by every node', async () => {
      const { members } = await clusterView(first.url);
      const response = await query(first.url, 'count(up{job="spread"})');
      const isSpread = members.length === 3 && members.every(({ shards }) => shards > 0);
      return isSpread && Number(response.data.result[0]?.value[1]) === spreadTargets ? true : undefined;
    });
    const atSeconds = await settledTime(first.url);
    const count = await until('a complete answer', () => scrapes(first.url, atSeconds));
    assert.equal(await ask(second.url, 'forget', last.id), 400, 'it has shards');
    const askedMs = performance.now();
    assert.equal(await ask(second.url, 'drain', last.id), 204);
    await until('the node is drained', async () => {
      const { members } = await clusterView(first.url);
      return members.find(({ id }) => id === last.id)?.status === 'drained' ? true : undefined;
    });
    context.diagnostic(`drained after ${Math.round(performance.now() - askedMs)} ms`);
    await last.stop();
    await until('it is forgotten', async () =>
      (await ask(first.url, 'forget', last.id)) === 204 ? true : undefined,
    );
    for (const { url } of [first, second]) assert.equal(await scrapes(url, atSeconds), count);
  } catch (error) {
    process.stderr.write(`${cluster.logs()}\n`);
    throw error;
  }
});
