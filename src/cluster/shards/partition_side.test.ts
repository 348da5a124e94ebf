import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { PartitionSide } from './partition_side.ts';

for (const nodes of [3, 5, 24, 100])
  test(`without a quorum, one of ${nodes} nodes calls all others at once, then at most four a second`, async () => {
    const clock = new VirtualClock();
    const members = Array.from({ length: nodes }, (_, i) => ({
      state: 'alive',
      meta: { id: `n${i}`, advertiseAddress: `n${i}:9094` },
    }));
    let calls = 0;
    const call = async () => {
      calls++;
      return { leader: '' };
    };
    const deps = { selfId: 'n0', clock, pool: () => ({ call }), members: () => members, onChange() {} };
    new PartitionSide(deps as never).update(true);
    assert.equal(calls, nodes - 1);
    calls = 0;
    for (let second = 0; second < 100; second++) {
      await turn();
      clock.advance(1_000);
    }
    assert.ok(calls > 100 && calls <= 400, `${calls} calls`);
  });
