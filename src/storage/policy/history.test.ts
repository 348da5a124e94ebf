import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ChangedPolicy, changeTo, historyOf, isUndone, parsePolicy, withRetention } from './index.ts';

const dayMs = 86_400_000;
const parse = (text: string) => parsePolicy(text, 'policy.yml');

test('an invalid entry of retention or downsampling is refused with its line', () => {
  const downsampling = (...fields: string[]) =>
    `downsampling:\n${fields.map((one) => `  - {match: up, ${one}}\n`).join('')}`;
  for (const [text, message] of [
    ['retention:\n  - {match: up}', /policy.yml:2.*time is required/],
    ['retention:\n  - {match: up, time: 0s}', /:2.*above 0/],
    ['retention:\n  - {time: 1d}', /:2.*match is required/],
    ["retention:\n  - {match: '{}', time: 1d}", /:2.*at least one matcher/],
    ['retention:\n  - {match: up, time: 7 days}', /:2/],
    ['grace_period: soon', /:1/],
    [downsampling('after: 1d'), /:2.*resolution is required/],
    [downsampling('resolution: 5m'), /:2.*after is required/],
    [downsampling('after: 1d, resolution: 7m'), /:2.*divide a day/],
    [
      downsampling('after: 1d, resolution: 10m', 'after: 2d, resolution: 15m'),
      /:3.*downsampling\[1\].*15m must be a multiple of 10m/,
    ],
  ] as const)
    assert.throws(() => parse(text), message);
});

test('a shorter retention time shares the grace period with a change of the policy, if they overlap', () => {
  const policy = parse('retention: [{match: slo, time: 900d}]');
  const { shortening } = withRetention({ timeMs: 90 * dayMs }, 15 * dayMs, policy, 10 * dayMs);
  const withPolicyAt = (day: number): number[] => {
    const historyChange = changeTo(policy, undefined, day * dayMs);
    const { graceEndMs, formerLongestMs } = historyOf({ policy, historyChange }, shortening);
    return [graceEndMs / dayMs, formerLongestMs / dayMs];
  };
  assert.deepEqual([1, 10.5, 20].map(withPolicyAt), [
    [11, 90],
    [11.5, 90],
    [21, 0],
  ]);
  const raised = (days: number) =>
    withRetention({ timeMs: 15 * dayMs, shortening }, days * dayMs, policy, 10.5 * dayMs).shortening;
  assert.deepEqual([raised(30), raised(90)], [shortening, undefined]);
});

test('each change starts the grace period, and keeps the longest retention until one has ended', () => {
  let inForce: ChangedPolicy | undefined;
  const load = (text: string, day: number): [number, number] => {
    const policy = parse(text);
    inForce = { policy, historyChange: changeTo(policy, inForce, day * dayMs) };
    const { graceEndMs, formerLongestMs } = historyOf(inForce);
    return [graceEndMs / dayMs, formerLongestMs / dayMs];
  };
  const keeping = (time: string): string => `retention: [{match: slo, time: ${time}}]\n`;
  assert.deepEqual(load('tenants: {label: team}', 1), [0, 0]);
  assert.deepEqual(load(keeping('900d'), 10), [11, 0]);
  assert.deepEqual(load(`${keeping('900d')}grace_period: 99d`, 20), [11, 0]);
  assert.deepEqual(load(keeping('9d'), 30), [31, 900]);
  assert.deepEqual(load('{}', 30.5), [31.5, 900]);
  assert.deepEqual(load('grace_period: 3d', 31), [33.5, 900]);
  assert.deepEqual(load(keeping('900d'), 32), [0, 0], 'undone');
  assert.deepEqual(load(`${keeping('9d')}grace_period: 0s`, 40), [40, 900]);
  assert.deepEqual(load(keeping('8d'), 50), [51, 9]);
});

test('undoing a longer retention is told apart from a new change', () => {
  const after = (text: string, inForce?: ChangedPolicy): ChangedPolicy => ({
    policy: parse(text),
    historyChange: changeTo(parse(text), inForce, dayMs),
  });
  const longer = after('retention: [{match: slo, time: 3y}]');
  assert.equal(isUndone(longer), false);
  assert.equal(isUndone(after('{}', longer)), true);
  assert.equal(isUndone(after('retention: [{match: slo, time: 3d}]', longer)), false);
});
