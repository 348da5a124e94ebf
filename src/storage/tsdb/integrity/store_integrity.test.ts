import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import { storeOptions } from '../testing/fixtures.ts';
import { MemoryStoreFiles } from '../testing/memory_store_files.ts';
import { StoreIntegrity } from './store_integrity.ts';

test('an assessed incident keeps its findings, which decide whether a repair repeats deletions', async () => {
  const files = new MemoryStoreFiles();
  const integrity = new StoreIntegrity(files, { ...storeOptions({}), clock: new VirtualClock(0) });
  const findings = [{ kind: 'wal', shard: 1 }] as const;
  await integrity.record('records are missing', findings);
  await integrity.assess([1], { oldestMs: 0, oldestInHeadMs: 0, nowMs: 1000 });
  assert.equal(integrity.unassessed, undefined);
  for (const [incident] of [integrity.incidents, await files.listIncidents()])
    assert.deepEqual(incident?.findings, findings);
});
