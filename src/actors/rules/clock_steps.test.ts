import assert from 'node:assert/strict';
import test from 'node:test';
import { groupConfig, RuleWorld, ruleConfig, vector } from '../../alerts/rules/testing/world.ts';
import { seededRandom, silentLogger } from '../../lib/base/index.ts';
import { steppedClock } from '../../lib/base/testing/stepped_clock.ts';
import { ActorSystem } from '../../lib/runtime/index.ts';
import { DeterministicScheduler } from '../../lib/runtime/testing/index.ts';
import { ruleGroupProps } from './rule_group_actor.ts';

const minuteMs = 60_000;
const config = groupConfig([ruleConfig({ alert: 'Down', forMs: 10 * minuteMs })]);

function worldWithAlert(): RuleWorld {
  const world = new RuleWorld();
  world.answers.set('up == 0', vector([{ instance: 'a' }, 0]));
  return world;
}

for (const stepMs of [-3_600_000, -95_000, 7_217_000, 40 * 86_400_000]) {
  test(`after a clock step of ${stepMs} ms rules stay on schedule and "for" measures elapsed time`, async () => {
    const scheduler = new DeterministicScheduler(1);
    const clock = steppedClock(scheduler.clock);
    const system = new ActorSystem({
      clock,
      scheduler,
      random: seededRandom(1),
      log: silentLogger,
      name: 'test',
    });
    const world = worldWithAlert();
    const group = world.group(config);
    system.spawn(
      ruleGroupProps(() => ({ makeGroup: () => group })),
      'group',
    );
    const state = (): string | undefined => group.alertingRules[0]?.state;
    await scheduler.runFor(3 * minuteMs);

    clock.offsetMs = stepMs;
    await scheduler.runFor(2 * minuteMs);
    const ageMs = clock.nowMs() - Number(world.queried.at(-1)?.split('@')[1]);
    assert.ok(ageMs >= 0 && ageMs <= minuteMs, `the last evaluation is ${ageMs} ms old`);
    assert.equal(state(), 'pending');
    await scheduler.runFor(7 * minuteMs);
    assert.equal(state(), 'firing');

    clock.offsetMs = 0;
    world.sent = [];
    await scheduler.runFor(2 * minuteMs);
    assert.equal(state(), 'firing');
    assert.notEqual(world.sent.length, 0);
    assert.equal(world.queried.length, 14);
  });
}

test('state from a node whose clock was ahead neither delays the group nor resets its alerts', async () => {
  const world = worldWithAlert();
  const ahead = world.group(config);
  await world.at(ahead, 200 * minuteMs);
  await world.at(ahead, 210 * minuteMs);
  const group = world.group(config);
  group.inherit(ahead);
  const slotMs = group.nextSlotMs(90 * minuteMs);
  assert.ok(slotMs <= 91 * minuteMs);
  await world.at(group, slotMs);
  assert.equal(group.alertingRules[0]?.state, 'firing');
});
