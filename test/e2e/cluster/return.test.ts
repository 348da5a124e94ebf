/**
 * A node that returns within seconds receives only the samples that it missed, and no whole shard. It then
 * has all its samples.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { cluster as clusterView, query, settledTime } from '../../harness/api.ts';
import { allCopied, untilUp } from '../node/main_job.ts';
import { ProcessCluster, type ProcessNode } from '../node/process_cluster.ts';

const sentText = 'Replica caught up';

let cluster: ProcessCluster;

before(async () => {
  cluster = await ProcessCluster.start(3);
});

after(() => cluster.close());

/** Sums a field over the nodes' log lines about completed catch-ups. */
function sent(nodes: readonly ProcessNode[], field: string): number {
  const lines = nodes.flatMap((node) => node.logLines()).filter((line) => line.includes(sentText));
  return lines.reduce((sum, line) => sum + Number(new RegExp(` ${field}=(\\d+)`).exec(line)?.[1]), 0);
}

/**
 * Counts the scrapes up to `atSeconds`, except those in flight at the kill, which only the killed node has until
 * anti-entropy has run. Undefined when the result says that it lacks something.
 */
async function scrapes(
  { url }: ProcessNode,
  inFlight: { readonly fromSeconds: number; readonly toSeconds: number },
  atSeconds: number,
): Promise<number | undefined> {
  const count = (range: string): string => `sum(count_over_time(up{job="spread"}${range}))`;
  const sinceMs = Math.round((atSeconds - inFlight.toSeconds) * 1000);
  const expr = `${count(`[10m] @ ${inFlight.fromSeconds}`)} + ${count(`[${sinceMs}ms]`)}`;
  const response = await query(url, expr, atSeconds);
  if (response.status !== 'success' || response.warnings !== undefined) return undefined;
  return Number(response.data.result[0]?.value[1] ?? 0);
}

test('a node that was down for seconds catches up without a shard being copied', async () => {
  try {
    const [first, second, third] = cluster.nodes;
    assert.ok(first !== undefined && second !== undefined && third !== undefined);
    await untilUp(cluster);
    // A shard that gets its first record during the outage would count as whole.
    await until('every job has its rule result', async () => {
      const { data } = await query(third.url, 'count_over_time(job:up:sum[1m]) > 1');
      return data.result.length === 3 || undefined;
    });
    const fromSeconds = await settledTime(third.url);
    await allCopied(cluster);
    const others = [first, third];
    const wholeBefore = sent(others, 'wholeShards');
    const resumedBefore = sent(others, 'resumedShards');

    await second.kill();
    const inFlight = { fromSeconds, toSeconds: Date.now() / 1000 };
    await until('its shards have other owners', async () => {
      const { shards } = await clusterView(first.url);
      return shards.some(({ owner }) => owner === second.id) ? undefined : true;
    });
    await second.start();
    await allCopied(cluster);
    assert.ok(sent(others, 'resumedShards') > resumedBefore);
    assert.equal(sent(others, 'wholeShards'), wholeBefore);

    const atSeconds = await settledTime(third.url);
    const expected = await until('a complete answer', () => scrapes(third, inFlight, atSeconds));
    assert.ok(expected > 0);
    await allCopied(cluster);
    await first.kill();
    const found = await until('a complete answer without the other', () =>
      scrapes(second, inFlight, atSeconds),
    );
    assert.equal(found, expected);
  } catch (error) {
    process.stderr.write(`${cluster.logs()}\n`);
    throw error;
  }
});
