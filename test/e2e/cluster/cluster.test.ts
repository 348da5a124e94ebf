/** Membership with real processes: killed leaders, foreign nodes and quorum loss. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCli } from '../../../src/cli/cli.ts';
import { reportFigure } from '../../../src/lib/base/testing/measure.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { ClusterAction, ClusterOverview } from '../../../src/server/api/index.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { killLeaders } from './leader_kills.ts';
import { addSelfScraping, startSettled, viewOf } from './self_scraping.ts';

/** Runs a test with a settled cluster of `count` nodes; shows their logs when it fails. */
async function withCluster(count: number, run: (cluster: TestNodes) => Promise<void>): Promise<void> {
  const cluster = new TestNodes();
  try {
    await startSettled(await addSelfScraping(cluster, count));
    await run(cluster);
  } catch (error) {
    process.stderr.write(`${cluster.logs()}\n`);
    throw error;
  } finally {
    await cluster.close();
  }
}

const join = (cluster: TestNodes, seed: TestNode, flag: string): Promise<TestNode> =>
  cluster.start({
    name: `node-${cluster.all.length + 1}`,
    flags: [`--cluster.join=${seed.clusterAddress}`, '--cluster.expect=1', flag],
  });

function seen(
  node: TestNode,
  what: string,
  isSo: (view: ClusterOverview) => boolean,
): Promise<ClusterOverview> {
  return until(`${node.name} sees ${what}`, async () => {
    const view = await viewOf(node);
    return view !== undefined && isSo(view) ? view : undefined;
  });
}

test('five nodes replace a killed leader and agree on the table, twice', (context) =>
  withCluster(5, async (cluster) => {
    const rounds = await killLeaders(cluster.all, 2);
    for (const { killed, leaderMs } of rounds) {
      context.diagnostic(`${killed}: a new leader after ${Math.round(leaderMs)} ms`);
      assert.ok(Number.isFinite(leaderMs), `no node logged a successor of ${killed}`);
      reportFigure('new leader after a kill', leaderMs);
    }
  }));

test('a node with another secret or cluster name can neither join nor read', () =>
  withCluster(1, async (cluster) => {
    const [home] = cluster.all;
    assert.ok(home);
    const strangers = [
      await join(cluster, home, `--cluster.secret-file=${cluster.file('secret', 'guessed')}`),
      await join(cluster, home, '--cluster.name=another'),
    ];
    for (const stranger of strangers) {
      // Both sides say so, each in a line of its own.
      await until(`${stranger.name} is told`, async () => /refused/.test(stranger.logTail()) || undefined);
      const view = await seen(stranger, 'itself', ({ members }) => members.length > 0);
      assert.deepEqual(
        view.members.map(({ id }) => id),
        [stranger.name],
      );
      assert.deepEqual([view.leader, view.controlGroup, view.shards], [null, null, []]);
      assert.equal((await query(stranger.url, 'up')).errorType, 'unavailable');
    }
    assert.match(home.logTail(), /refused a call from a node that does not belong to this cluster/);
    assert.deepEqual(
      (await home.view()).members.map(({ id }) => id),
      [home.name],
    );
  }));

/** How many targets the node has scraped since, itself or not. */
async function scrapedSince(node: TestNode, seconds: number): Promise<number> {
  const { data } = await query(node.url, `count(timestamp(up) > ${seconds})`);
  return Number(data?.result[0]?.value[1] ?? 0);
}

test('when one of two nodes dies, the other reports no quorum and scrapes everything', () =>
  withCluster(2, async (cluster) => {
    const [first, second] = cluster.all;
    assert.ok(first && second);
    assert.equal((await first.view()).frozen, false);
    await second.kill();
    const frozen = await seen(first, 'no majority', (view) => view.frozen);
    assert.equal(frozen.leader, null);
    const nowSeconds = Date.now() / 1000;
    await until('both targets are scraped after that', async () => {
      return (await scrapedSince(first, nowSeconds)) === 2 || undefined;
    });
    second.start();
    await seen(first, 'a majority again', (view) => !view.frozen && view.leader !== null);
  }));

test('when one of two nodes with a witness dies, the other has a quorum and takes over', () =>
  withCluster(2, async (cluster) => {
    const [first, second] = cluster.all;
    assert.ok(first && second);
    const witness = await join(cluster, first, '--cluster.role=witness');
    await seen(
      first,
      'that the witness votes',
      (view) => view.controlGroup?.voters.includes(witness.name) === true,
    );
    assert.equal(await first.metric('torchring_cluster_data_nodes'), 2);
    await second.kill();
    const after = await seen(
      first,
      'that it owns everything',
      ({ leader, shards }) =>
        leader !== null && leader !== second.name && shards.every(({ owner }) => owner === first.name),
    );
    assert.equal(after.frozen, false);
    const { members } = after;
    assert.deepEqual(
      members.map(({ role }) => role),
      ['node', 'node', 'witness'],
    );
  }));

/** `torchring cluster ACTION ID` by way of a node: its exit code and what it said. */
async function ask(node: TestNode, action: ClusterAction, nodeId: string): Promise<string> {
  const said: string[] = [];
  const output = { out: (text: string) => said.push(text), error: (text: string) => said.push(text) };
  const code = await runCli(['cluster', action, nodeId, '--url', node.url], output);
  return `${code} ${said.join('')}`;
}

test("any node forwards an operator's request to the leader", () =>
  withCluster(3, async (cluster) => {
    const [first, second, third] = cluster.all;
    assert.ok(first && second && third);
    for (const heir of [second, third, first]) {
      assert.equal(await ask(second, 'transfer', heir.name), `0 ${heir.name} leads\n`);
      assert.equal((await second.view()).leader, heir.name);
    }
    assert.match(await ask(second, 'forget', third.name), /^1 .*drain it first/);
  }));
