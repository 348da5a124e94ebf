import { test } from 'node:test';
import { nodeChanges, runSteps, type Step } from './staleness.ts';
import { writerChanges } from './writers.ts';

const firstSeed = Number(process.env['TORCHRING_SEED'] ?? 1);

for (const [index, nodeChange] of nodeChanges.entries()) {
  test(`series go stale when they have ended, and only then: each edit with node change "${nodeChange}"`, () =>
    runSteps(
      firstSeed + index,
      3,
      writerChanges.map((change): Step => [change, nodeChange]),
    ));
}

test('a single node marks the series of targets and rules that were removed while it was down', () =>
  runSteps(firstSeed, 1, [
    ['removeTargets', 'killAll'],
    ['dropMetric', 'killAll'],
  ]));
