/** Small days. `npm test -- days` runs those that seeds draw. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DayOptions, drawDay } from './draw_day.ts';
import { SimulatedDay } from './simulated_day.ts';

async function assertAsReference(options: DayOptions): Promise<void> {
  const { differences, counts } = await new SimulatedDay(drawDay(options)).run();
  assert.deepEqual(differences, []);
  assert.ok(counts.scrapes > 0 && counts.states > 0 && counts.pages > 0, JSON.stringify(counts));
}

test('an ordinary day stores and pages exactly as the reference does', () =>
  assertAsReference({
    seed: 2,
    minutes: 4,
    nodes: 3,
    copies: 2,
    features: ['flaky', 'slow', 'rollout', 'sender', 'edits', 'failingReceiver'],
    disturbances: [],
  }));

test('after the loss of the only replica, an hourly job delays no page beyond the lookback', () =>
  assertAsReference({
    seed: 5,
    minutes: 10,
    nodes: 3,
    copies: 1,
    features: ['hourly'],
    disturbances: ['kill'],
  }));

test('at a series limit, an incident resolves and the next one pages', () =>
  assertAsReference({ seed: 1, minutes: 10, nodes: 1, copies: 1, features: [], disturbances: ['limit'] }));

test('an alert that is pending when its only replica is lost continues after the hold', () =>
  assertAsReference({
    seed: 700_144,
    minutes: 12,
    nodes: 3,
    copies: 1,
    features: ['rollout', 'sender', 'edits', 'failingReceiver'],
    disturbances: ['kill'],
  }));

test('a node with other files, and rollouts of one node at a time, change no scrape and no page', () =>
  assertAsReference({
    seed: 2,
    minutes: 3,
    nodes: 3,
    copies: 2,
    features: ['edits'],
    disturbances: ['files'],
  }));

test("a tenant at its limit changes no evaluation of another tenant's rules", () =>
  assertAsReference({ seed: 1, minutes: 3, nodes: 1, copies: 1, features: [], disturbances: ['tenants'] }));
