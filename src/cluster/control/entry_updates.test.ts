import assert from 'node:assert/strict';
import test from 'node:test';
import { singleEntry } from '../ring/shard_table.ts';
import {
  type ControlCommand,
  decodeCommand,
  type EntryUpdate,
  encodeCommand,
  entryVersion,
} from './commands.ts';
import { ControlState } from './control_state.ts';

const put = (space: EntryUpdate['space'], key: string, bytes = 1): EntryUpdate => ({
  space,
  put: { key, payload: new Uint8Array(bytes), expiresAtMs: 5 },
});
const apply = (state: ControlState, command: ControlCommand) =>
  state.apply(decodeCommand(encodeCommand(command)));
const keys = (state: ControlState, space: EntryUpdate['space']) =>
  [...state.entries(space)].map(({ key }) => key);

test('one command writes and removes entries of several spaces, and a snapshot keeps them', () => {
  const state = new ControlState();
  const updates = [put('alert', 'a'), put('alert', 'b'), put('deletion', 'd')];
  assert.deepEqual(apply(state, { kind: 'updateEntries', updates }), ['alert', 'deletion']);
  apply(state, { kind: 'updateEntries', updates: [{ space: 'alert', remove: 'a' }] });
  const restored = new ControlState();
  restored.restore(state.snapshot());
  assert.deepEqual([keys(restored, 'alert'), keys(restored, 'deletion')], [['b'], ['d']]);
});

test('an update from a former owner of the fencing shard has no effect', () => {
  const state = new ControlState();
  apply(state, { kind: 'setTable', table: { version: 1, shards: [singleEntry('n', 2, [])] }, members: [] });
  for (const epoch of [1, 2]) {
    apply(state, { kind: 'updateEntries', updates: [put('rule', `e${epoch}`)], fence: { shard: 0, epoch } });
  }
  assert.deepEqual(keys(state, 'rule'), ['e2']);
});

test('a full space evicts the entry written longest ago', () => {
  const state = new ControlState();
  for (const key of ['a', 'b', 'a', 'c']) {
    apply(state, { kind: 'updateEntries', updates: [put('history', key, 2_500_000)] });
  }
  assert.deepEqual(keys(state, 'history'), ['a', 'c']);
});

test('a conditional update applies only to the version that it expects', () => {
  const state = new ControlState();
  const change = (update: EntryUpdate, expected: string) =>
    apply(state, { kind: 'updateEntryIf', update, expected });
  assert.deepEqual(
    [change(put('ruleGroup', 'g', 1), ''), change(put('ruleGroup', 'g', 2), '')],
    [['ruleGroup'], []],
  );
  const version = entryVersion(state.get('ruleGroup', 'g'));
  assert.deepEqual(change(put('ruleGroup', 'g', 3), version), ['ruleGroup']);
  assert.deepEqual(change({ space: 'ruleGroup', remove: 'g' }, version), []);
  change({ space: 'ruleGroup', remove: 'g' }, entryVersion(state.get('ruleGroup', 'g')));
  assert.deepEqual(keys(state, 'ruleGroup'), []);
});
