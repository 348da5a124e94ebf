import assert from 'node:assert/strict';
import { test } from 'node:test';
import { singleEntry } from '../../cluster/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { type ClusterState, ClusterView, type HostedShards } from '../shards/index.ts';
import { openStoreDirectory } from '../tsdb/index.ts';
import { storeOptions } from '../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../tsdb/testing/memory_engine.ts';
import { type Doubts, decodeMessage } from './protocol.ts';
import { ShardReads } from './shard_reads.ts';

test('a bulk read waits for verification and handoffs, fails at a loss, and reports each doubt of its time', async (context) => {
  const directory = await openStoreDirectory('', storeOptions({ openEngine: new MemoryDisk().openEngine }));
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const tableWith = (...handoffs: string[]) => ({ version: 1, shards: [singleEntry('a', 1, handoffs)] });
  const read = async (before: Partial<ClusterState>, during = before, isTableCurrent = true) => {
    const clock = new VirtualClock(0);
    const view = new ClusterView('a', 1, clock);
    const update = (state: Partial<ClusterState>) =>
      view.update({ self: 'a', table: tableWith(), live: ['a', 'b'], ...state });
    update(before);
    const hosted = {
      host: async () => ({ store }),
      change: async () => update(during),
      damage: { explainLosses: () => undefined },
    } as unknown as HostedShards;
    const reads = new ShardReads({ view, hosted, isTableCurrent: async () => isTableCurrent });
    const response = await reads.respond(
      { type: 'read', shard: 0, shards: 1, fromMs: 5, toMs: 9 },
      { clock, breathe: async () => undefined },
    );
    return decodeMessage<Doubts>(response).header.doubts;
  };
  await assert.rejects(read({ unverified: new Set([0]) }), { code: 'unavailable', message: /not verified/ });
  await assert.rejects(read({ table: tableWith('b') }), { code: 'unavailable', message: /pending handoff/ });
  await assert.rejects(read({}, {}, false), { code: 'unavailable', message: /out of date/ });
  const doubt = { cause: 'unverified', fromMs: 0, toMs: 5 } as const;
  await assert.rejects(read({ gaps: [doubt, { ...doubt, cause: 'disk_lost' }] }), { code: 'bad_data' });
  assert.deepEqual(await read({ gaps: [doubt] }, { gaps: [] }), [doubt]);
  assert.deepEqual(await read({}, { gaps: [doubt] }), [doubt]);
  assert.equal(await read({ gaps: [{ ...doubt, toMs: 4 }] }), undefined);
});
