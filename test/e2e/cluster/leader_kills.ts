/** Kills the leader again and again, and measures how long the others are without one and of two minds about the table. */

import { until } from '../../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../harness/node.ts';
import { agreedTable, untilSettled } from './self_scraping.ts';

const lookMs = 50;
const roundDeadlineMs = 60_000;

/** Milliseconds, of one killed leader. */
export interface KillRound {
  readonly killed: string;
  /** From the kill until one of the others knows a new leader. */
  readonly leaderMs: number;
  /** From then until all others know it, and have the same table. */
  readonly tableMs: number;
  /** From the kill until the others own all shards, by one table. */
  readonly takenOverMs: number;
}

/**
 * Expects a settled cluster, and leaves it settled after each round. Rejects if no new leader is elected within a
 * minute.
 */
export async function killLeaders(
  nodes: readonly TestNode[],
  rounds: number,
  onRound: (round: KillRound) => void = () => undefined,
): Promise<KillRound[]> {
  const results: KillRound[] = [];
  for (let i = 0; i < rounds; i++) {
    const leader = await leaderOf(nodes);
    const result = await killOne(nodes, leader);
    results.push(result);
    onRound(result);
    leader.start();
    await untilSettled(nodes);
  }
  return results;
}

/** Read from the node's log: without a leader, its API takes a second to respond. */
function heardOfLeaderMs(node: TestNode, killed: string, sinceMs: number): number {
  const times = node.logLines().flatMap((line) => {
    const [, time = '', heard] = /^time=(\S+) .*msg="Raft leader elected" leader=(\S+)/.exec(line) ?? [];
    return heard !== killed && Date.parse(time) > sinceMs ? [Date.parse(time)] : [];
  });
  return Math.min(...times);
}

function leaderOf(nodes: readonly TestNode[]): Promise<TestNode> {
  return until('a leader that all know', async () => {
    const seen = await agreedTable(nodes);
    return nodes.find(({ name }) => name === seen?.leader);
  });
}

async function killOne(nodes: readonly TestNode[], leader: TestNode): Promise<KillRound> {
  const others = nodes.filter((node) => node !== leader);
  const killedMs = Date.now();
  await leader.kill();
  let agreedMs: number | undefined;
  for (;;) {
    const table = await agreedTable(others);
    const passedMs = Date.now() - killedMs;
    if (table !== undefined && table.leader !== leader.name) {
      agreedMs ??= passedMs;
      if (table.shards.every(({ owner }) => owner !== leader.name)) {
        const leaderMs =
          Math.min(...others.map((node) => heardOfLeaderMs(node, leader.name, killedMs))) - killedMs;
        return { killed: leader.name, leaderMs, tableMs: agreedMs - leaderMs, takenOverMs: passedMs };
      }
    }
    if (passedMs > roundDeadlineMs)
      throw new Error(`${leader.name} was not replaced within ${roundDeadlineMs} ms`);
    await new Promise((resolve) => setTimeout(resolve, lookMs));
  }
}
