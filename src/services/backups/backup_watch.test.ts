import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Consensus, ControlCommand, KeyedEntry } from '../../cluster/index.ts';
import { Problems, Registry } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { noteBackups, watchBackups } from './backup_watch.ts';

const hourMs = 3_600_000;

test('a missed daily backup is reported until the next one succeeds, or the schedule is forgotten', async () => {
  const [registry, clock, entries] = [new Registry(), new VirtualClock(), new Map<string, KeyedEntry>()];
  const propose = async (command: ControlCommand): Promise<void> => {
    for (const update of command.kind === 'updateEntries' ? command.updates : [])
      if ('put' in update) entries.set(update.put.key, update.put);
  };
  const raft = { keyed: () => entries, propose } as unknown as Consensus;
  watchBackups(raft, { registry, clock });
  const codesAfter = async (event: 'succeeded' | 'ended', hours: number): Promise<string> => {
    await noteBackups(raft, event, clock.nowMs());
    clock.advance(hours * hourMs);
    return Problems.of(registry)
      .list()
      .map(({ code }) => code)
      .join();
  };
  for (let day = 0; day < 3; day++) assert.equal(await codesAfter('succeeded', 24), '');
  assert.equal(await codesAfter('succeeded', 37), 'backup_overdue');
  assert.equal(await codesAfter('succeeded', 24), '');
  assert.equal(await codesAfter('succeeded', 100), 'backup_overdue');
  assert.equal(await codesAfter('ended', 1_000), '');
});
