import assert from 'node:assert/strict';
import { test } from 'node:test';
import { singleEntry } from '../ring/shard_table.ts';
import { version04 } from './cluster_version.ts';
import type { ControlCommand } from './commands.ts';
import { ControlState } from './control_state.ts';
import { DiskReports } from './disk_reports.ts';

/** As node `a` sees it. Node `b` follows shard 0, owns shard 1, and is not in sync in shard 2. */
function leftAfter(commands: readonly ControlCommand[], isNews = true) {
  const [state, reports] = [new ControlState(), new DiskReports('a')];
  const entry = (...inSync: [string, ...string[]]) => ({
    ...singleEntry(inSync[0], 1),
    replicas: ['a', 'b'],
    inSync,
  });
  const shards = [entry('a', 'b'), entry('b', 'a'), entry('a')];
  state.apply({ kind: 'raiseVersion', version: version04 });
  state.apply({ kind: 'setTable', table: { version: 1, shards }, members: [] });
  for (const [index, command] of commands.entries()) {
    const before = state.table;
    state.apply(command);
    reports.observe(command, { index, isNews, before, after: state.table });
  }
  return [...reports.leftWithData];
}

const found = { kind: 'holderFound', nodeId: 'b', shards: [0, 1, 2] } as const;
const split = { kind: 'split', from: 3 } as const;

test('a follower that becomes a holder has the data of the shard, and of both its halves', () => {
  assert.deepEqual(leftAfter([found]), [0]);
  assert.deepEqual(leftAfter([found, split]), [0, 3]);
  assert.deepEqual(leftAfter([split, found]), [0, 3]);
});

test('a follower that lost power, or left before this node caught up, prevents no gap', () => {
  assert.deepEqual(leftAfter([{ kind: 'powerLost', nodeId: 'b' }, found]), []);
  assert.deepEqual(leftAfter([found], false), []);
  assert.deepEqual(leftAfter([{ ...found, nodeId: 'a' }]), []);
});
