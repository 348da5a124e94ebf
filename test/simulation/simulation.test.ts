import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawOptions } from './options.ts';
import { simulate } from './simulate.ts';
import { simulateVirtualActors } from './virtual_actors.ts';

const seeds = 200;

test(`${seeds} seeded clusters keep every promise through faults and converge once repaired`, () => {
  let acknowledged = 0;
  for (let seed = 1; seed <= seeds; seed++) {
    const options = drawOptions(seed);
    const result = simulate(options);
    acknowledged += result.acknowledged;
    assert.equal(
      result.violation,
      undefined,
      `${JSON.stringify(options)}\n${result.trace.slice(-40).join('\n')}\nagain: npm test -- protocols --seed ${seed}`,
    );
  }
  assert.ok(
    acknowledged > 10 * seeds,
    `only ${acknowledged} writes were acknowledged: the runs prove little`,
  );
});

test('rule groups of 40 seeded clusters are never evaluated twice, whoever learns of a new table when', async () => {
  for (let seed = 1; seed <= 40; seed++) {
    const { violation, evaluations } = await simulateVirtualActors(seed);
    assert.equal(violation, undefined, `seed ${seed}`);
    assert.ok(evaluations > 100, `${evaluations} evaluations prove little`);
  }
});

test('a new leader takes over the balancing that its predecessor had to put off', () => {
  for (const seed of [835, 1316, 1842])
    assert.equal(simulate(drawOptions(seed)).violation, undefined, `seed ${seed}`);
});

test('nodes that join during an election also relieve a node that was down at the time', () => {
  for (const seed of [1002, 1160, 1911])
    assert.equal(simulate(drawOptions(seed)).violation, undefined, `seed ${seed}`);
});

test('a seed replays exactly', () => {
  const [first, second] = [simulate(drawOptions(7)), simulate(drawOptions(7))];
  assert.deepEqual(second, first);
});

test('the canary: disks that forget terms and votes are caught', () => {
  const caught = Array.from({ length: 50 }, (_, i) => simulate(drawOptions(i + 1), { forgetful: true }));
  assert.ok(caught.some(({ violation }) => violation !== undefined));
});
