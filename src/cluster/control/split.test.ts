import assert from 'node:assert/strict';
import { test } from 'node:test';
import { halfOf, Labels, placementShard } from '../../lib/model/index.ts';
import { emptyTable, singleEntry } from '../ring/shard_table.ts';
import { splitTable, storedShard } from '../ring/split.ts';
import { version04 } from './cluster_version.ts';
import { type ControlCommand, decodeCommand, encodeCommand } from './commands.ts';
import { ControlState } from './control_state.ts';

test('a split applies once, survives a snapshot, and widens reports that were in flight', () => {
  const state = new ControlState();
  const apply = (command: ControlCommand) => state.apply(decodeCommand(encodeCommand(command)));
  apply({
    kind: 'setTable',
    table: { version: 1, shards: [singleEntry('a', 1), singleEntry('b', 5)] },
    members: [],
  });
  assert.deepEqual(apply({ kind: 'split', from: 2 }), []);
  apply({ kind: 'raiseVersion', version: version04 });
  for (let i = 0; i < 2; i++) apply({ kind: 'split', from: 2, rules: [{ job: 'j', labels: ['id'] }] });
  apply({ kind: 'holderFound', nodeId: 'c', shards: [0] });
  apply({ kind: 'holderFound', nodeId: 'd', shards: [1], splits: 1 });
  assert.deepEqual(
    state.table?.shards.map(({ owner, epoch, holders }) => `${owner}${epoch}${holders}`),
    ['a2c', 'b6d', 'a2c', 'b6'],
  );
  const forgotten = { kind: 'split', from: 2, rules: [{ job: 'k', labels: ['id'] }] } as const;
  assert.deepEqual([apply(forgotten), apply(forgotten)], [['table'], []]);
  assert.deepEqual(state.table?.splits?.[0]?.mixedJobs, ['j', 'k']);
  const restored = new ControlState();
  restored.restore(state.snapshot());
  assert.deepEqual(restored.table, state.table);
});

test('queries expect the samples from before and after a placement rule where splits have put them', () => {
  const placement = { since: 1, jobs: [{ job: 'j', labels: ['id'], mixedUntilMs: 1 }] };
  const table = splitTable(splitTable({ ...emptyTable(3), placement }, 3), 6);
  for (let i = 0; i < 100; i++) {
    const series = Labels.fromRecord({ job: 'j', instance: 'x', id: `${i}` });
    for (const labels of [[], ['id']]) {
      const shard = table.splits?.reduce(
        (parent, split) => halfOf(series, parent, split),
        placementShard(series, 3, labels),
      );
      assert.equal(storedShard(table, series, labels), shard);
    }
  }
});
