import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runHistory } from './history.ts';

for (const nodes of [2, 3]) {
  test(`clock steps in a cluster of ${nodes} cost neither history, writes nor scrapes`, async () => {
    const { violation, trace } = await runHistory({
      seed: nodes,
      nodes,
      copies: 2,
      shards: 8,
      targets: 3,
      rounds: [['stepClock'], ['stepClock'], ['startWithWrongClock'], ['stepClock'], ['startWithWrongClock']],
    });
    assert.equal(violation, undefined, trace.slice(-40).join('\n'));
    assert.ok(trace.some((line) => line.includes("the node uses the cluster's time")));
  });
}
