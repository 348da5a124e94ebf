/** How long five nodes are without a leader when theirs dies, on virtual time: what a busy machine adds is not in it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scenario, without } from '../../simulation/scenarios/scenario.ts';

const kills = 200;
const lookSeconds = 0.05;

/** Seconds until the others follow one of them, and have its table. */
function killLeader(scenario: Scenario, all: readonly string[]): number {
  const leader = scenario.leaderOf(all);
  const others = without(all, leader);
  scenario.crash(leader);
  let seconds = 0;
  const agree = (): boolean => {
    const groups = others.map((name) => scenario.node(name).group);
    const [first] = groups;
    const isSame = groups.every(
      (group) =>
        group?.leader === first?.leader && group?.state.table?.version === first?.state.table?.version,
    );
    return isSame && first?.leader !== undefined && first.leader !== leader;
  };
  while (!agree() && seconds < 60) {
    scenario.tick(lookSeconds);
    seconds += lookSeconds;
  }
  scenario.restart(leader);
  scenario.tick(20);
  return seconds;
}

test('a dead leader is replaced within 5 s, half of the times within 2 s, and all know it', (context) => {
  const scenario = new Scenario({ expect: 5 });
  const all = scenario.addNodes(5);
  scenario.tick(20);
  const times = Array.from({ length: kills }, () => killLeader(scenario, all)).sort((a, b) => a - b);
  const median = times[kills / 2] ?? 0;
  const worst = times.at(-1) ?? 0;
  context.diagnostic(`of ${kills}: median ${median.toFixed(2)} s, worst ${worst.toFixed(2)} s`);
  assert.ok(median <= 2 && worst <= 5, `median ${median} s, worst ${worst} s`);
});
