/** Membership with real processes: killed leaders, foreign nodes and quorum loss. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterAction, ClusterView } from '../../src/api/index.ts';
import { reportFigure } from '../../src/base/testing/measure.ts';
import { runCluster } from '../../src/cli/cluster_command.ts';
import { query, until } from '../scenario/api.ts';
import { killLeaders } from './leader_kills.ts';
import { LoopbackCluster, type LoopbackNode } from './loopback_cluster.ts';

const startDeadlineMs = 120_000;
const noticeDeadlineMs = 60_000;

/** Runs a test with a settled cluster of `count` nodes and room for `more`; shows their logs when it fails. */
async function withCluster(
  [count, more]: readonly [number, number],
  run: (cluster: LoopbackCluster) => Promise<void>,
): Promise<void> {
  const cluster = await LoopbackCluster.create(count, more);
  try {
    await cluster.startAll(startDeadlineMs);
    await run(cluster);
  } catch (error) {
    process.stderr.write(`${cluster.logs()}\n`);
    throw error;
  } finally {
    await cluster.close();
  }
}

function seen(node: LoopbackNode, what: string, isSo: (view: ClusterView) => boolean): Promise<ClusterView> {
  return until(`${node.name} sees ${what}`, noticeDeadlineMs, async () => {
    const view = await node.view();
    return view !== undefined && isSo(view) ? view : undefined;
  });
}

test('five nodes replace a killed leader and agree on the table, twice', (context) =>
  withCluster([5, 0], async (cluster) => {
    const rounds = await killLeaders(cluster, 2);
    for (const { killed, leaderMs } of rounds) {
      context.diagnostic(`${killed}: a new leader after ${Math.round(leaderMs)} ms`);
      assert.ok(Number.isFinite(leaderMs), `no node logged a successor of ${killed}`);
      reportFigure('new leader after a kill', leaderMs);
    }
  }));

test('a node with another secret or cluster name can neither join nor read', () =>
  withCluster([1, 2], async (cluster) => {
    const [home] = cluster.nodes;
    assert.ok(home);
    const strangers = [
      cluster.add([`--cluster.secret-file=${cluster.file('secret', 'guessed')}`]),
      cluster.add(['--cluster.name=another']),
    ];
    for (const stranger of strangers) stranger.start();
    for (const stranger of strangers) {
      // Both sides say so, each in a line of its own.
      await until(
        `${stranger.name} is told`,
        noticeDeadlineMs,
        async () => /refused/.test(stranger.logTail()) || undefined,
      );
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
      (await home.view())?.members.map(({ id }) => id),
      [home.name],
    );
  }));

/** How many targets the node has scraped since, itself or not. */
async function scrapedSince(node: LoopbackNode, seconds: number): Promise<number> {
  const { data } = await query(node.url, `count(timestamp(up) > ${seconds})`);
  return Number(data?.result[0]?.value[1] ?? 0);
}

test('when one of two nodes dies, the other reports no quorum and scrapes everything', () =>
  withCluster([2, 0], async (cluster) => {
    const [first, second] = cluster.nodes;
    assert.ok(first && second);
    assert.equal((await first.view())?.frozen, false);
    await second.kill();
    const frozen = await seen(first, 'no majority', (view) => view.frozen);
    assert.equal(frozen.leader, null);
    const nowSeconds = Date.now() / 1000;
    await until('both targets are scraped after that', noticeDeadlineMs, async () => {
      return (await scrapedSince(first, nowSeconds)) === 2 || undefined;
    });
    second.start();
    await seen(first, 'a majority again', (view) => !view.frozen && view.leader !== null);
  }));

test('when one of two nodes with a witness dies, the other has a quorum and takes over', () =>
  withCluster([2, 1], async (cluster) => {
    const [first, second] = cluster.nodes;
    assert.ok(first && second);
    const witness = cluster.add(['--cluster.role=witness']);
    witness.start();
    await seen(
      first,
      'that the witness votes',
      (view) => view.controlGroup?.voters.includes(witness.name) === true,
    );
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
async function ask(node: LoopbackNode, action: ClusterAction, nodeId: string): Promise<string> {
  const said: string[] = [];
  const output = { out: (text: string) => said.push(text), error: (text: string) => said.push(text) };
  const code = await runCluster({ action, nodeId, wait: false, url: node.url }, output);
  return `${code} ${said.join('')}`;
}

test("any node forwards an operator's request to the leader", () =>
  withCluster([3, 0], async (cluster) => {
    const [first, second, third] = cluster.nodes;
    assert.ok(first && second && third);
    for (const heir of [second, third, first]) {
      assert.equal(await ask(second, 'transfer', heir.name), `0 ${heir.name} leads\n`);
      assert.equal((await second.view())?.leader, heir.name);
    }
    assert.match(await ask(second, 'forget', third.name), /^1 .*drain it first/);
  }));
