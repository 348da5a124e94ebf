import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { singleEntry } from '../../../cluster/index.ts';
import { type Logger, seededRandom } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import { Labels, Matcher, senderLabel, WriteBatchBuilder } from '../../../lib/model/index.ts';
import type { ShardBatch } from '../../../lib/rpc/index.ts';
import {
  type ClusterState,
  ClusterView,
  type HostedShards,
  type PeerChannel,
  type ShardMessage,
} from '../../shards/index.ts';
import { openStoreDirectory } from '../../tsdb/index.ts';
import { storeOptions } from '../../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../../tsdb/testing/memory_engine.ts';
import { ReceivedWrites } from '../received_writes.ts';
import { Router } from '../router.ts';

const nowMs = 1_700_000_000_000;

/** Two nodes share a store, as in-sync replicas would. n1 has stored sender a's 0, 15 and 30 s, and holds a sample of b. */
async function holding(context: TestContext, heldSecond = 42) {
  const options = storeOptions({ openEngine: new MemoryDisk().openEngine });
  const directory = await openStoreDirectory('memory', options);
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const clock = new VirtualClock(nowMs);
  const state = { fails: false, warnings: 0 };
  const ask = async (make: () => Extract<ShardMessage, { type: 'append' }>) => {
    if (state.fails) throw new Error('the disk is full');
    const { batch, epoch, bypassOutOfOrder } = make();
    return store.append(batch, { epoch, bypassOutOfOrder, nowMs });
  };
  const hosted = {
    isMine: () => true,
    host: async () => ({ actor: { ask }, store }),
  } as unknown as HostedShards;
  const peers = { append: (_: string, one: ShardBatch) => received.append(one) } as unknown as PeerChannel;
  const log = { warn: () => state.warnings++ } as unknown as Logger;
  const select = async () => ({ series: [], isIncomplete: false });
  const node = (id: string) => {
    const view = new ClusterView(id, 1, clock);
    return { view, router: new Router(view, hosted, peers, clock, seededRandom(1), select, 1, log) };
  };
  const [n1, n2] = [node('n1'), node('n2')];
  const received: ReceivedWrites = new ReceivedWrites(n2.view, hosted, n2.router, clock);
  const assign = (owner: string, epoch: number, since = 0, onN2: Partial<ClusterState> = {}): void => {
    const version = n1.view.table.version + 1;
    const table = { version, shards: [singleEntry(owner, epoch)], placement: { since, jobs: [] } };
    n2.view.update({ self: 'n2', table, live: ['n1', 'n2'], ...onN2 });
    n1.view.update({ self: 'n1', table, live: ['n1', 'n2'] });
  };
  assign('n1', 1);
  const builder = new WriteBatchBuilder();
  for (const second of [0, 15, 30, heldSecond]) {
    const labels = Labels.fromRecord({ __name__: 'm', [senderLabel]: second > 30 ? 'b' : 'a' });
    builder.add(labels, nowMs + second * 1000, second);
  }
  assert.equal((await n1.router.ingest(builder.finish(), { hasSenders: true })).appended, 3);
  const stored = async (): Promise<number[]> => {
    for (let turns = 0; turns < 50; turns++) await turn();
    const samples = await store.bySeries.samples(Labels.fromRecord({ __name__: 'm' }), 0, 2 * nowMs);
    return [...(samples?.values ?? [])];
  };
  return { store, clock, state, assign, stored, senders: n1.router.senders };
}

const events: Record<string, (world: Awaited<ReturnType<typeof holding>>) => unknown> = {
  'a new epoch': ({ assign }) => assign('n1', 2),
  'a shard move': ({ assign }) => assign('n2', 2),
  'new placement rules': ({ assign }) => assign('n1', 1, 2),
  'a clean stop': ({ senders }) => senders.drain(),
  'ten idle minutes': ({ clock }) => clock.advance(11 * 60_000),
};

for (const [name, happen] of Object.entries(events))
  test(`a held sample is stored after ${name}, unless it is covered or deleted`, async (context) => {
    const worlds = [await holding(context), await holding(context, 35), await holding(context)] as const;
    await worlds[2].store.delete([Matcher.oneOf('__name__', new Set(['m']))], 0, 2 * nowMs);
    for (const world of worlds) await happen(world);
    assert.deepEqual(await Promise.all(worlds.map(({ stored }) => stored())), [
      [0, 15, 30, 42],
      [0, 15, 30],
      [],
    ]);
  });

test('the new owner applies a deletion that the former owner of a held sample has missed', async (context) => {
  const { assign, stored } = await holding(context);
  const entries = [{ number: 1, selectors: ['m'], fromMs: nowMs + 40_000, toMs: 2 * nowMs }];
  assign('n2', 2, 0, { deletions: { last: 1, entries } });
  assert.deepEqual(await stored(), [0, 15, 30]);
});

test('a failure to store held samples is logged', async (context) => {
  const { assign, state, stored } = await holding(context);
  state.fails = true;
  assign('n2', 2);
  await stored();
  assert.equal(state.warnings, 1);
});
