/** The Raft group, following Ongaro's dissertation figure by figure, and its bootstrap. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scenario, without } from './scenario.ts';

function fiveVoters(): { scenario: Scenario; all: string[]; leader: string } {
  const scenario = new Scenario({ expect: 5 });
  const all = scenario.addNodes(5);
  scenario.tick(10);
  return { scenario, all, leader: scenario.leaderOf(all) };
}

test('bootstrap: nodes wait for the expected number, and later ones join', () => {
  const scenario = new Scenario({ expect: 3 });
  const two = scenario.addNodes(2);
  scenario.tick(60);
  for (const name of two) assert.equal(scenario.node(name).disk.bootstrap?.group, undefined);
  const rest = scenario.addNodes(3);
  scenario.tick(10);
  const groups = new Set([...two, ...rest].map((name) => scenario.node(name).group?.group?.groupId));
  assert.equal(groups.size, 1);
  scenario.leaderOf([...two, ...rest]);
});

test('figure 3.4: a new leader follows a crashed one, in a later term', () => {
  const { scenario, all, leader } = fiveVoters();
  const term = scenario.node(leader).group?.term ?? 0;
  scenario.crash(leader);
  scenario.tick(5);
  const next = scenario.leaderOf(without(all, leader));
  assert.notEqual(next, leader);
  assert.ok((scenario.node(next).group?.term ?? 0) > term);
});

test('figure 3.6: what a deposed leader could not commit gives way to the log of the next', () => {
  const { scenario, all, leader } = fiveVoters();
  const others = without(all, leader);
  scenario.split([leader], others);
  assert.equal(scenario.write(leader, 7), 7);
  scenario.tick(5);
  const next = scenario.leaderOf(others);
  scenario.write(next, 3);
  scenario.tick(1);
  scenario.expectWritten(3, others);
  scenario.expectWritten(0, [leader]);
  scenario.heal();
  scenario.tick(10);
  scenario.expectWritten(3, all);
});

test('section 6.4: a leader confirms a read only once a majority has responded after it', () => {
  const { scenario, all, leader } = fiveVoters();
  const group = scenario.node(leader).group ?? assert.fail('no group');
  const point = group.readPoint ?? assert.fail('no leader');
  assert.equal(group.confirms(point), undefined);
  scenario.tick(1);
  assert.equal(group.confirms(point), true);
  scenario.split([leader], without(all, leader));
  const late = group.readPoint ?? assert.fail('no leader');
  scenario.tick(5);
  assert.equal(group.confirms(late), false);
});

test('section 3.4: a minority commits nothing, and the quorum continues', () => {
  const { scenario, all, leader } = fiveVoters();
  const few = [leader, ...without(all, leader).slice(0, 1)];
  const many = without(all, ...few);
  scenario.split(few, many);
  scenario.write(leader, 1);
  scenario.tick(10);
  scenario.expectWritten(0, few);
  assert.ok(many.includes(scenario.leaderOf(many)));
  assert.equal(scenario.write(leader, 1), 0, 'a leader that hears from no majority has stepped down');
});

test('section 6.2: a leader that nobody can answer steps down', () => {
  const { scenario, all, leader } = fiveVoters();
  const others = without(all, leader);
  scenario.mute(others, [leader]);
  scenario.tick(10);
  assert.notEqual(scenario.node(leader).group?.role, 'leader');
  assert.notEqual(scenario.leaderOf(others), leader);
});

test('section 4.2.3: a node that returns from a partition does not disturb the leader', () => {
  const { scenario, all, leader } = fiveVoters();
  const [lonely = ''] = without(all, leader);
  const term = scenario.node(leader).group?.term;
  scenario.split([lonely], without(all, lonely));
  scenario.tick(60);
  scenario.heal();
  scenario.tick(10);
  assert.equal(scenario.leaderOf(all), leader);
  assert.equal(scenario.node(leader).group?.term, term);
});

test('section 5.1: a follower that was away for long catches up from a snapshot', () => {
  const scenario = new Scenario({ expect: 3, logEntriesMax: 10 });
  const all = scenario.addNodes(3);
  scenario.tick(10);
  const leader = scenario.leaderOf(all);
  const [away = ''] = without(all, leader);
  scenario.crash(away);
  for (let i = 0; i < 50; i++) {
    scenario.write(leader, 1);
    scenario.tick(0.1);
  }
  scenario.restart(away);
  scenario.tick(5);
  scenario.expectWritten(50, all);
  assert.ok(scenario.node(away).disk.snapshotIndex > 0);
});

/** Two that voted alone, and a third that votes since a moment ago, of which the one that was cut off then has not heard. */
function grownUnheard(): { scenario: Scenario; leader: string; cutOff: string; third: string } {
  const scenario = new Scenario({ expect: 2, wipedKeepsId: true });
  const two = scenario.addNodes(2);
  scenario.tick(10);
  const leader = scenario.leaderOf(two);
  const [cutOff = ''] = without(two, leader);
  const [third = ''] = scenario.addNodes(1);
  scenario.tickUntil(() => scenario.node(leader).group?.raft?.log.config.voters.length === 3);
  scenario.split([cutOff], [leader, third]);
  assert.equal(scenario.write(leader, 1), 1);
  scenario.tick(1);
  scenario.expectWritten(1, [leader, third]);
  assert.equal(scenario.node(cutOff).group?.raft?.log.config.voters.length, 2);
  return { scenario, leader, cutOff, third };
}

test('of two voters one goes on with the new disk of the other, unless a third may have voted', () => {
  const scenario = new Scenario({ expect: 2, wipedKeepsId: true });
  const two = scenario.addNodes(2);
  scenario.tick(10);
  scenario.write(scenario.leaderOf(two), 1);
  scenario.tick(1);
  for (const name of two) {
    scenario.loseDisk(name);
    scenario.restart(name);
    scenario.tick(30);
    scenario.leaderOf(two);
    scenario.expectWritten(1, two);
  }
  const grown = grownUnheard();
  const { leader, cutOff, third } = grown;
  grown.scenario.crash(third);
  grown.scenario.loseDisk(leader);
  grown.scenario.restart(leader);
  grown.scenario.heal();
  grown.scenario.tick(30);
  assert.equal(grown.scenario.node(cutOff).group?.leader, undefined, 'it does not know what was agreed');
  grown.scenario.restart(third);
  grown.scenario.tick(30);
  grown.scenario.expectWritten(1, [leader, cutOff, third]);
});
