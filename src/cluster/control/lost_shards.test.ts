import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ownSamples } from '../storage/lost_disk.ts';
import { version07 } from './cluster_version.ts';
import { type ControlCommand, decodeCommand, encodeCommand } from './commands.ts';
import { ControlState } from './control_state.ts';
import { gapsIn } from './gap_entries.ts';
import { lossCommand } from './lost_shards.ts';

const gap = { cause: 'power_lost', fromMs: 1, toMs: 2 } as const;

function pair() {
  const state = new ControlState();
  const apply = (...commands: ControlCommand[]) =>
    commands.map((one) => state.apply(decodeCommand(encodeCommand(one))));
  const shards = [{ owner: 'a', epoch: 1, replicas: ['a', 'b'], inSync: ['a', 'b'], holders: [] }];
  apply(
    { kind: 'raiseVersion', version: version07 },
    { kind: 'setTable', table: { version: 1, shards }, members: [] },
  );
  return { state, apply, loss: () => lossCommand(state, { kind: 'powerLost', nodeId: 'a' }, () => [gap]) };
}

test('a loss changes the gaps and the table together, or neither', () => {
  const { state, apply, loss } = pair();
  const late = loss();
  apply({ kind: 'powerLost', nodeId: 'b' });
  assert.deepEqual(apply(late), [[]]);
  assert.deepEqual(apply(loss()), [['feature', 'table']]);
  assert.deepEqual(gapsIn(state.entries('feature')), [gap]);
});

test("a node's own samples begin at the earliest time of its pending handoffs", () => {
  const { state, apply } = pair();
  const startsAfter = (command: ControlCommand) => apply(command) && [...ownSamples(state, 'b').keys()];
  const found = { kind: 'holderFound', nodeId: 'b', shards: [0] } as const;
  assert.deepEqual(startsAfter({ kind: 'shardsDamaged', nodeId: 'b', shards: [0] }), []);
  assert.deepEqual(startsAfter({ ...found, fromMs: 5 }), [5]);
  assert.deepEqual(startsAfter({ ...found, fromMs: 9 }), [5]);
  assert.deepEqual(startsAfter({ kind: 'holderDone', nodeId: 'b', shard: 0, epoch: 2 }), []);
  assert.deepEqual(startsAfter({ ...found, fromMs: 9 }), [9]);
  assert.deepEqual(startsAfter(found), [0]);
});
