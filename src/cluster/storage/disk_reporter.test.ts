import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Logger, silentLogger, systemClock } from '../../lib/base/index.ts';
import type { ControlCommand } from '../control/commands.ts';
import { ControlState } from '../control/control_state.ts';
import { DiskReports } from '../control/disk_reports.ts';
import type { GroupNode } from '../control/group_node.ts';
import { gapsIn, type ShardEntry, singleEntry } from '../index.ts';
import { DiskReporter } from './disk_reporter.ts';
import type { ClusterStorage } from './level_storage.ts';

/** What node `a` logs and proposes when it starts on an empty disk and finds this entry in the shard table. */
async function startFresh(entry: ShardEntry) {
  const warnings: unknown[] = [];
  const log = { ...silentLogger, warn: (text: unknown) => warnings.push(text) } as unknown as Logger;
  const notes = new Set<string>();
  const storage = {
    loadBootstrap: async () => undefined,
    setNote: async (note: string) => void notes.add(note),
    readNote: async (note: string) => (notes.has(note) ? '' : undefined),
  } as unknown as ClusterStorage;
  const proposed = Promise.withResolvers<ControlCommand>();
  const propose = async (command: ControlCommand) => {
    reporter.stop();
    proposed.resolve(command.kind === 'recordLoss' ? command.change : command);
  };
  const deps = {
    clock: systemClock,
    log,
    storage,
    propose,
    catchUp: async () => true,
    onSettled: () => undefined,
  };
  const reporter: DiskReporter = await DiskReporter.open({ nodeId: 'a' }, deps);
  const state = { table: { version: 4, shards: [entry] }, get: () => undefined, entries: () => [] };
  reporter.check({ isCurrent: true, hasToldOfDisk: false, guard: {}, state } as unknown as GroupNode);
  return { command: await proposed.promise, warnings };
}

test('an empty disk is always reported, but is a warning only if the table expects data on it', async () => {
  const command = { kind: 'diskLost', nodeId: 'a', version: 4 };
  const warnings = ['The data directory is new; restoring its shards from other replicas'];
  const joined = { ...singleEntry('b', 1), replicas: ['b', 'a'] };
  assert.deepEqual(await startFresh(joined), { command, warnings: [] });
  assert.deepEqual(await startFresh({ ...joined, inSync: ['b', 'a'] }), { command, warnings });
  assert.deepEqual(await startFresh({ ...joined, holders: ['b', 'a'] }), { command, warnings });
});

/** Node `a` reports a power failure. Other commands are committed just before its report, and just after it. */
async function gapsOfPowerFailure(
  earlier: ControlCommand[],
  later: ControlCommand[] = [],
): Promise<string[]> {
  const [state, disks] = [new ControlState(), new DiskReports('a')];
  const apply = (command: ControlCommand): void => {
    const before = state.table;
    state.apply(command);
    const change = command.kind === 'recordLoss' ? command.change : command;
    disks.observe(change, { index: 1, isNews: true, before, after: state.table });
  };
  for (const command of [tableOf(1, 'a', 'b'), ...earlier]) apply(command);
  const storage = {
    loadBootstrap: async () => ({}),
    setNote: async () => undefined,
    readNote: async (note: string) => (note === 'lostPower' ? '1' : undefined),
  } as unknown as ClusterStorage;
  const propose = async (command: ControlCommand) => [command, ...later.splice(0)].forEach(apply);
  const { promise, resolve: onSettled } = Promise.withResolvers<void>();
  const deps = {
    clock: systemClock,
    log: silentLogger,
    storage,
    propose,
    catchUp: async () => true,
    onSettled,
  };
  (await DiskReporter.open({ nodeId: 'a' }, deps)).check({
    isCurrent: true,
    guard: {},
    state,
    disks,
  } as unknown as GroupNode);
  await promise;
  return gapsIn(state.entries('feature')).map(({ cause }) => cause);
}

function tableOf(version: number, ...inSync: string[]): ControlCommand {
  const shards = [{ ...singleEntry('a', version), replicas: ['a', 'b'], inSync }];
  return { kind: 'setTable', table: { version, shards }, members: [] };
}

test('a power failure is a gap only if no other node had the samples at its report', async () => {
  assert.deepEqual(await gapsOfPowerFailure([tableOf(2, 'a')]), ['power_lost']);
  assert.deepEqual(await gapsOfPowerFailure([{ kind: 'holderFound', nodeId: 'b', shards: [0] }]), []);
  assert.deepEqual(await gapsOfPowerFailure([], [tableOf(3, 'a')]), []);
});
