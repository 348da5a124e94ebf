/** What SWIM and Lifeguard promise of a member, case by case. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scenario, without } from './scenario.ts';

function fiveNodes(): { scenario: Scenario; all: string[] } {
  const scenario = new Scenario();
  const all = scenario.addNodes(5);
  scenario.tick(10);
  return { scenario, all };
}

test('a crashed member is dead to all within 15 s, and alive again when it returns', () => {
  const { scenario, all } = fiveNodes();
  scenario.crash('n3');
  scenario.tick(15);
  scenario.expectState('n3', 'dead', without(all, 'n3'));
  scenario.restart('n3');
  scenario.tick(5);
  for (const name of all) scenario.expectState(name, 'alive', all);
});

test('a member that one other does not reach stays alive: the rest answer for it', () => {
  const { scenario, all } = fiveNodes();
  scenario.split(['n1'], ['n2']);
  for (let i = 0; i < 60; i++) {
    scenario.tick(1);
    scenario.expectState('n2', 'alive', all);
  }
});

test('a member that stood still for a moment denies that it is dead', () => {
  const { scenario, all } = fiveNodes();
  scenario.pause('n4', 4);
  scenario.tick(10);
  scenario.expectState('n4', 'alive', all);
});

test('a node that leaves is not treated as failed', () => {
  const { scenario, all } = fiveNodes();
  scenario.leave('n5');
  scenario.tick(3);
  scenario.expectState('n5', 'left', without(all, 'n5'));
});

test('a partition makes two sets of live members, and one again once healed', () => {
  const { scenario, all } = fiveNodes();
  scenario.split(['n1', 'n2'], ['n3', 'n4', 'n5']);
  scenario.tick(20);
  scenario.expectState('n1', 'dead', ['n3', 'n4', 'n5']);
  scenario.expectState('n5', 'dead', ['n1', 'n2']);
  scenario.heal();
  scenario.tick(20);
  for (const name of all) scenario.expectState(name, 'alive', all);
});

test('a node with a new disk is a new member, the old one stays dead', () => {
  const { scenario, all } = fiveNodes();
  const name = scenario.loseDisk('n4');
  assert.notEqual(name, 'n4');
  scenario.restart(name);
  scenario.tick(15);
  scenario.expectState(name, 'alive', without(all, 'n4'));
  scenario.expectState('n4', 'dead', without(all, 'n4'));
});
