import assert from 'node:assert/strict';
import test from 'node:test';
import { runRounds } from './rounds.ts';

test('every incident is paged and resolved once while the leader is killed and a node is drained', async (context) => {
  const { incidents, logs } = await runRounds({
    nodes: 3,
    groups: 3,
    seed: 1,
    faults: ['kill', 'drain'],
    faultMs: [2_000, 4_000],
    report: (line) => context.diagnostic(line),
  });
  assert.deepEqual(incidents.violations, [], `${incidents.violations.join('\n')}\n${logs}`);
  assert.ok(incidents.counts.resolves >= 12);
});
